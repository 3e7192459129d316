package algotest_test

// tryMistakes break the rules about tries, about peers that stop while a lock is shared, and about
// sharers that are admitted together.
var tryMistakes = []mistake{
	{
		what: "y1 a sharer that may have left counts as inside",
		file: "relay/try.go",
		old:  "sure.fits(t.lock.candidate.wants) {\n\t\treturn \"\"\n\t}\n\treturn sure.sharerList[0].Peer",
		new:  "sure.scope != nil {\n\t\treturn \"\"\n\t}\n\treturn t.self",
		by:   "tries",
	},
	{
		what: "y2 a TRY of an earlier incarnation gives the token its clock",
		file: "relay/lock.go",
		old:  "l.tries.dropOld(i)",
		new:  "",
		by:   "unit",
	},
	{
		what: "y3 a voter does not take over the sharers of a RELEASE",
		file: "relay/voter.go",
		old:  "v.ledger.merge(v.Process, m.Inside...)",
		new:  "",
		by:   "script",
	},
	{
		what: "y4 FAREWELL counts for sharers that were let go",
		file: "relay/farewell.go",
		old:  " && number > d.doubt",
		new:  "",
		by:   "script",
	},
	{
		what: "y5 FAREWELL counts for an earlier incarnation",
		file: "relay/farewell.go",
		old:  "d.Life == Life{peer, incarnation}",
		new:  "d.Peer == peer",
		by:   "script",
	},
	{
		what: "y6 an admitted sharer is listed without time",
		file: "relay/admit.go",
		old:  "Share: w.share, Until: o.deadline}",
		new:  "Share: w.share, Until: o.now}",
		by:   "roomy",
	},
	{
		what: "y7 ADMIT ignores the limit",
		file: "relay/admit.go",
		old:  " && o.room.taken()+parts <= uint64(w.share.Of)",
		new:  " && parts > 0",
		by:   "roomy",
	},
	{
		what: "y8 a peer enters after it has answered WAIT",
		file: "relay/lock.go",
		old:  "l.candidate.bar(m.Number)",
		new:  "",
		by:   "unit",
	},
	{
		what: "y9 a peer enters after it has had the token",
		file: "relay/admit.go",
		old:  "l.owner.seen, ",
		new:  "",
		by:   "unit",
	},
	{
		what: "y10 an admitted sharer lowers the doubt",
		file: "relay/stay.go",
		old:  "h.loopback.candidate.bar(number)",
		new:  "",
		by:   "unit",
	},
	{
		what: "y11 ADMIT serves a later request",
		file: "relay/admit.go",
		old:  "m.Stamp != c.own || ",
		new:  "",
		by:   "unit",
	},
	{
		what: "y12 the token overtakes ADMIT",
		file: "relay/admit.go",
		old:  "o.now < o.answerBy &&",
		new:  "false &&",
		by:   "scenario", stories: "relay-shares",
	},
	{
		what: "y13 a free voter ignores the sharers of a RELEASE",
		file: "relay/voter.go",
		old:  " || v.votes && v.vote.term.IsZero() {",
		new:  " {",
		by:   "keeps",
	},
	{
		what: "y14 a winner leaves the voters sealed while one is down",
		file: "relay/owner.go",
		old:  " || o.mayShutOut()",
		new:  "",
		by:   "keeps",
	},
}
