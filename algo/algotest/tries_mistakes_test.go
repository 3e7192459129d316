package algotest_test

// tryMistakes break the rules about tries, and about peers that stop while a lock is shared.
var tryMistakes = []mistake{
	{
		what: "y1 a sharer that may have left counts as inside",
		in:   "relay/internal/holder/tries.fills",
		old:  "sure.fits(t.holder.candidate.wants) {\n\t\treturn \"\"\n\t}\n\treturn sure.Sharers[0].Peer",
		new:  "sure.site != nil {\n\t\treturn \"\"\n\t}\n\treturn t.site.Self",
		by:   "tries",
	},
	{
		what: "y2 a TRY of an earlier incarnation gives the token its clock",
		in:   "relay/internal/holder/Holder.DropOld",
		old:  "h.tries.dropOld(i)",
		new:  "",
		by:   "unit",
	},
	{
		what: "y3 a voter does not take over the sharers of a RELEASE",
		in:   "relay/internal/voter/Voter.receiveRelease",
		old:  "v.ledger.Merge(v.site.Site, m.Inside...)",
		new:  "",
		by:   "script",
	},
	{
		what: "y4 FAREWELL counts for sharers that were let go",
		in:   "relay/internal/site/Site.HasDeparted",
		old:  " && number > d.doubt",
		new:  "",
		by:   "script",
	},
	{
		what: "y5 FAREWELL counts for an earlier incarnation",
		in:   "relay/internal/site/Site.HasDeparted",
		old:  "d.Life == msg.Life{Peer: peer, Incarnation: incarnation}",
		new:  "d.Peer == peer",
		by:   "script",
	},
	{
		what: "y6 a free voter ignores the sharers of a RELEASE",
		in:   "relay/internal/voter/Voter.receiveRelease",
		old:  " || v.site.Votes && v.vote.term.IsZero() {",
		new:  " {",
		by:   "keeps",
	},
	{
		what: "y7 a winner leaves the voters sealed while one is down",
		in:   "relay/internal/holder/owner.act",
		old:  " || o.mayShutOut()",
		new:  "",
		by:   "keeps",
	},
	{
		what: "y8 a voter that has stopped records the sender of a STAY",
		in:   "relay/internal/voter/Voter.receiveStay",
		old:  "case v.site.Stopped:",
		new:  "case false:",
		by:   "script shares",
	},
	{
		what: "y9 a peer that has said FAREWELL is given the token",
		in:   "relay/internal/site/Site.Link",
		old:  " && !who.Stopped, 0",
		new:  ", 0",
		by:   "keeps",
	},
	{
		what: "y10 a peer that stops waits for no echo",
		in:   "relay/Process.sayFarewell",
		old:  "p.links[i].awaited = true",
		new:  "",
		by:   "keeps",
	},
	{
		what: "y11 a voter never learns what has ended while it was stopped",
		in:   "relay/Process.contact",
		old:  "p.site.EndAbsence(i)",
		new:  "",
		by:   "keeps script",
	},
	{
		what: "y12 a RELEASE that is kept loses its sharers",
		in:   "relay/internal/site/Lock.keepFor",
		old:  "o.Kind, o.To,",
		new:  "if m, ok := o.Message.(msg.Release); ok {\nm.Inside = nil\no.Message = m\n}\no.Kind, o.To,",
		by:   "script",
	},
}
