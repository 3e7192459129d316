package algotest_test

// swarmMistakes do harm only when several rare things coincide. Those that name the swarm
// show that it brings these about by chance, without a written scenario.
var swarmMistakes = []mistake{
	{
		what: "s1 a late YIELD ends a vote that has been renewed",
		in:   "relay/internal/voter/Voter.receiveYield",
		old:  "m.Ballot == v.vote.ballot && !v.vote.renewed {",
		new:  "m.Ballot == v.vote.ballot {",
		by:   "swarm",
	},
	{
		what: "s2 a peer with an empty disk vouches for the sharers of an earlier incarnation",
		in:   "relay/internal/holder/stays.hasLeft",
		old:  "return incarnation == h.site.Incarnation &&",
		new:  "return (incarnation == h.site.Incarnation || h.site.Peers[h.site.Me].Stranger) &&",
		also: []edit{{"relay/internal/site/Site.MayCall", " && s.Peers[to].Incarnation == incarnation", ""}},
		by:   "swarm",
	},
	{
		what: "s3 a waiter beyond a bridge counts only if a majority names it",
		in:   "relay/internal/holder/owner.starves",
		old:  "o.site.Voters.Count(o.knowsElder) > 0",
		new:  "o.site.Voters.Count(o.knowsElder) > 0 && o.site.Voters.Majority(func(v int) bool { return v == o.site.Me || o.knowsElder(v) })",
		by:   "swarm",
	},
	{
		what: "s4 the token leaves before the sharers of its owner have the memo",
		in:   "relay/internal/holder/owner.awaitsMemo",
		old:  "return o.site.Now < o.patience &&",
		new:  "return false &&",
		by:   "swarm",
	},
	{
		what: "s5 a voter with an empty disk offers numbers that it may have lent before",
		in:   "relay/internal/voter/Voter.voteFor",
		old:  "v.base = max(v.base, v.lender.unknown)",
		new:  "",
		by:   "script",
	},
	{
		what: "s6 only the first sharer of an owner gets time for the memo",
		in:   "relay/internal/holder/owner.informStays",
		old:  "o.patience = 0",
		new:  "",
		by:   "script",
	},
	{
		what: "s7 an owner gives up on the memo before other votes have ended",
		in:   "relay/internal/holder/owner.beginStay",
		old:  "o.site.TTL + o.site.TTL/2",
		new:  "o.site.TTL / 2",
		by:   "script",
	},
	{
		what: "s8 an owner ignores the news that a voter has recovered",
		in:   "relay/internal/holder/register.hear",
		old:  "r.state == confirmed ||",
		new:  "r.state == confirmed || r.said[from].Kind == msg.Unknown ||",
		by:   "recovers",
	},
	{
		what: "s9 an owner does not wait for voters that can tell an unknown memo",
		in:   "relay/internal/holder/owner.awaitsMemo",
		old:  "o.memo.canSettle()",
		new:  "o.memo.state != unknown && o.memo.canSettle()",
		by:   "recovers",
	},
	{
		what: "s10 an owner does not wait for a blank voter that could store a known memo",
		in:   "relay/internal/holder/register.canSettle",
		old:  "r.state != unknown || r.site.Voters.All(answers) || r.site.Informed(knows)",
		new:  "r.site.Voters.All(answers) || r.site.Voters.Majority(knows)",
		by:   "blank",
	},
}
