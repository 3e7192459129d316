package algotest_test

// bundleMistakes make a bundle stand for something other than its single messages.
var bundleMistakes = []mistake{
	{
		what: "b1 a voter does not name the members that it has refused",
		in:   "relay/Process.receiveRenewAll",
		old:  "all.Except = append(all.Except, s.Serial)",
		new:  "",
		by:   "bundles unit",
	},
	{
		what: "b2 an answer counts for a member that has joined since",
		in:   "relay/Process.granted",
		old:  "b.members[:b.upTo(m.Version)]",
		new:  "b.members",
		by:   "unit",
	},
	{
		what: "b3 changes are applied to another version of the bundle",
		in:   "relay/bundleLink.update",
		old:  "if old.version != m.Base {",
		new:  "if false {",
		by:   "unit",
	},
	{
		what: "b4 a voter goes on renewing a member that has left",
		in:   "relay/Process.askAll",
		old:  "m.Left = append(m.Left, member.Serial)",
		new:  "",
		by:   "unit",
	},
	{
		what: "b5 a member is renewed without its ticket",
		in:   "relay/internal/msg/Routine.Question",
		old:  "t = &r.Ticket",
		new:  "",
		by:   "unit",
	},
	{
		what: "b6 the owner of a member does not hear of a waiter",
		in:   "relay/internal/msg/Routine.AnsweredBy",
		old:  "m.Eldest.IsZero() && ",
		new:  "",
		by:   "unit",
	},
	{
		what: "b7 a voter answers for a parked lock without extending its vote",
		in:   "relay/internal/voter/Voter.Repeat",
		old:  "v.vote.expiry = max(v.vote.expiry, v.site.Now.Add(v.site.TTL))",
		new:  "",
		by:   "bundles unit",
	},
	{
		what: "b8 a late answer revives a parked hold",
		in:   "relay/Process.hear",
		old:  "case end <= p.site.Now:",
		new:  "case false:",
		by:   "unit",
	},
	{
		what: "b9 a lock stays parked although something has happened",
		in:   "relay/lock.step",
		old:  "l.parked = nil",
		new:  "",
		by:   "bundles unit",
	},
	{
		what: "b10 a lock takes no step after the messages of its sharers",
		in:   "relay/Process.Step",
		old:  "p.settle()",
		new:  "",
		by:   "batches",
	},
	{
		what: "b11 a late answer revives sharers, since not even the first takes a step",
		in:   "relay/Process.deliver",
		old:  " || l.batch != p.batch.number",
		new:  "",
		by:   "unit",
	},
	{
		what: "b12 a voter overlooks a stub that an earlier release has stored out of order",
		in:   "relay/internal/voter/stubs.restore",
		old:  "cmp.Compare(a.Number, b.Number)",
		new:  "0",
		by:   "unit",
	},
}
