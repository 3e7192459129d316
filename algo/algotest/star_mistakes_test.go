package algotest_test

// starMistakes break the rules for peers without a vote.
var starMistakes = []mistake{
	{
		what: "g1 a lease for a waiter counts from the voter's clock",
		in:   "relay/internal/holder/hearsay.route",
		old:  "return i, e.direct",
		new:  "return i, e.via",
		by:   "unit",
	},
	{
		what: "g2 the token goes to another incarnation than the one whose clock was passed on",
		in:   "relay/internal/holder/hearsay.route",
		old:  " && h.site.Peers[i].Incarnation == e.stamp.Incarnation",
		new:  "",
		by:   "unit",
	},
}
