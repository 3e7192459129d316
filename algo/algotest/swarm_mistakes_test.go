package algotest_test

// swarmMistakes do harm only when several rare things coincide. Those that name the swarm
// show that it brings these about by chance, without a written scenario.
var swarmMistakes = []mistake{
	{
		what: "s1 a late YIELD ends a vote that has been renewed",
		file: "relay/voter.go",
		old:  "m.Ballot == v.vote.ballot && !v.vote.renewed {",
		new:  "m.Ballot == v.vote.ballot {",
		by:   "swarm",
	},
	{
		what: "s2 a peer with an empty disk vouches for the sharers of an earlier incarnation",
		file: "relay/stay.go",
		old:  "return incarnation == h.incarnation &&",
		new:  "return (incarnation == h.incarnation || h.peers[h.me].stranger) &&",
		also: []edit{{"relay/room.go", " && p.peers[to].incarnation == incarnation", ""}},
		by:   "swarm",
	},
	{
		what: "s3 a waiter beyond a bridge counts only if a majority names it",
		file: "relay/renew.go",
		old:  "o.voters.count(o.knowsElder) > 0",
		new:  "o.voters.count(o.knowsElder) > 0 && o.voters.majority(func(v int) bool { return v == o.me || o.knowsElder(v) })",
		by:   "swarm",
	},
	{
		what: "s4 the token leaves before the sharers of its owner have the memo",
		file: "relay/enter.go",
		old:  "return o.now < o.patience &&",
		new:  "return false &&",
		by:   "swarm",
	},
	{
		what: "s5 a voter with an empty disk offers numbers that it may have lent before",
		file: "relay/voter.go",
		old:  "v.base = max(v.base, v.unknown)",
		new:  "",
		by:   "script",
	},
	{
		what: "s6 only the first sharer of an owner gets time for the memo",
		file: "relay/enter.go",
		old:  "o.patience = 0",
		new:  "",
		by:   "script",
	},
	{
		what: "s7 an owner gives up on the memo before other votes have ended",
		file: "relay/enter.go",
		old:  "o.ttl + o.ttl/2",
		new:  "o.ttl / 2",
		by:   "script",
	},
}
