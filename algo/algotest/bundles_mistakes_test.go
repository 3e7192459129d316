package algotest_test

// bundleMistakes make a bundle stand for something other than its single messages.
var bundleMistakes = []mistake{
	{
		what: "b1 a voter does not name the members that it has refused",
		file: "relay/bundle.go",
		old:  "all.Except = append(all.Except, member.Serial)",
		new:  "",
		by:   "bundles unit",
	},
	{
		what: "b2 an answer counts for a member that has joined since",
		file: "relay/bundle.go",
		old:  "slices.Clone(b.members[:b.upTo(m.Version)])",
		new:  "slices.Clone(b.members)",
		by:   "bundles unit",
	},
	{
		what: "b3 changes are applied to another version of the bundle",
		file: "relay/bundle.go",
		old:  "if old.version != m.Base {",
		new:  "if false {",
		by:   "unit",
	},
	{
		what: "b4 a voter goes on renewing a member that has left",
		file: "relay/bundle.go",
		old:  "m.Left = append(m.Left, member.Serial)",
		new:  "",
		by:   "unit",
	},
	{
		what: "b5 a member is renewed without its ticket",
		file: "relay/messages_bundles.go",
		old:  "t = &r.Ticket",
		new:  "",
		by:   "unit",
	},
	{
		what: "b6 the owner of a member does not hear of a waiter",
		file: "relay/messages_bundles.go",
		old:  "m.Eldest.IsZero() && ",
		new:  "",
		by:   "unit",
	},
}
