package algotest_test

// votersMistakes break the rules of docs/algorithms/voters.md.
var votersMistakes = []mistake{
	{
		what: "V2a a voter settles while old leases run",
		in:   "relay/Process.Settles", old: "return max(p.abstains, p.site.Lapses)", new: "return p.abstains",
		by: "changes",
	},
	{
		what: "V2b the wait begins before a majority has adopted",
		in:   "relay/internal/site/Site.CountAdopters", old: "s.Agrees(v) && !s.Peers[v].Voteless", new: "true",
		by: "changes",
	},
	{
		what: "V2c a voter that has lost its directory counts as one that has adopted",
		in:   "relay/Process.greet", old: "msg.Adopted{Version: p.site.Version(), Votes: p.site.Votes}", new: "msg.Adopted{p.site.Version(), true}",
		by: "changes",
	},
	{
		what: "V3a the floor does not reach the locks that a voter has forgotten",
		in:   "relay/Process.adopt", old: "p.folded = max(p.folded, c.Floor)", new: "",
		by: "changes",
	},
	{
		what: "V3b the floor does not reach the locks that a voter knows",
		in:   "relay/lock.forgetCounts", old: "max(l.voter.base, l.site.Config.Floor)", new: "l.voter.base",
		by: "changes",
	},
	{
		what: "V4a questions and answers count in any version",
		in:   "relay/Process.Step", old: " && (p.site.Agrees(from) || crosses(in.Message))", new: "",
		by: "changes",
	},
	{
		what: "V4b a new link does not name the version",
		in:   "relay/Process.contact", old: "p.greet(i)", new: "",
		by: "changes",
	},
	{
		what: "V4c a peer that knows no versions keeps its link",
		in:   "relay/Process.greet", old: "p.forgetPeer(i)", new: "",
		by: "unit",
	},
	{
		what: "V4d peers that meet in a version repeat nothing",
		in:   "relay/Process.receiveAdopted", old: "p.meet(from)", new: "",
		by: "changes",
	},
	{
		what: "V5a a voter drops its vote",
		in:   "relay/lock.forgetCounts", old: "l.voter.vote.inquired = !l.voter.vote.term.IsZero()", new: "l.voter.vote = vote{}",
		by: "changes voters",
	},
	{
		what: "V5b a voter drops its sharers",
		in:   "relay/lock.forgetCounts", old: "l.voter.vote.inquired = !l.voter.vote.term.IsZero()", new: "l.voter.ledger.Sharers = nil",
		by: "changes",
	},
	{
		what: "V5c a candidate keeps its votes",
		in:   "relay/lock.forgetCounts", old: "l.candidate.ballots, l.candidate.told = nil, false",
		new: "l.candidate.ballots = append(l.candidate.ballots, make([]ballot, l.site.Voters.Span())...)",
		by:  "changes",
	},
	{
		what: "V5d an owner keeps its support",
		in:   "relay/lock.forgetCounts", old: "o.support = make([]support, l.site.Voters.Span())", new: "o.support = append(o.support, make([]support, l.site.Voters.Span())...)",
		by: "changes",
	},
	{
		what: "V5e a sharer keeps its grants",
		in:   "relay/lock.forgetCounts", old: "granted = make([]algo.Instant, l.site.Voters.Span())",
		new: "granted = append(l.stays.list[i].granted, make([]algo.Instant, l.site.Voters.Span())...)",
		by:  "changes",
	},
	{
		what: "V5f a carrier keeps its support",
		in:   "relay/lock.forgetCounts", old: "h.granted = make([]support, l.site.Voters.Span()),", new: "h.granted = append(h.support, make([]support, l.site.Voters.Span())...),",
		by: "changes",
	},
	{
		what: "V5g a new voter votes for requests that have long been served",
		in:   "relay/Process.adopt", old: "l.site.Queue.Waiting = nil", new: "",
		by: "changes",
	},
	{
		what: "V6a a new voter shuts a sharer out",
		in:   "relay/owner.unseals", old: "return o.site.Changing() && !o.room.empty()", new: "return false",
		by: "changes",
	},
	{
		what: "V6b a short lease is renewed at the pace of a long one",
		in:   "relay/internal/site/Site.Retry", old: "min(s.TTL, s.Config.Before) / 6", new: "s.TTL / 6",
		by: "changes",
	},
	{
		what: "V6c a new voter votes before it has heard of the sharers",
		in:   "relay/voter.elect", old: "case v.site.Now < v.joins:", new: "case false:",
		by: "changes",
	},
	{
		what: "V6d sharers do not tell a new voter of themselves",
		in:   "relay/Process.meet", old: "l.stays.introduce(i)", new: "",
		by: "changes",
	},
	{
		what: "V7a a renewal shortens a vote",
		in:   "relay/voter.renewVote", old: "max(v.vote.expiry, v.site.Now.Add(v.site.TTL))", new: "v.site.Now.Add(v.site.TTL)",
		by: "changes voters",
	},
	{
		what: "V7b a renewal grants what is left of an earlier version's promise",
		in:   "relay/voter.renewVote", old: "c.Lease(v.site.Now.Add(v.site.TTL))", new: "c.Lease(v.vote.expiry)",
		by: "changes",
	},
	{
		what: "V8 a voter abstains only for the present TTL",
		in:   "relay/New", old: "p.abstains = s.Now.Add(max(s.Bound, ", new: "p.abstains = s.Now.Add(max(0, ",
		by: "changes",
	},
	{
		what: "V9a a lease of the version before is taken for forged",
		in:   "relay/internal/site/Site.DeadlineOf", old: "4*s.Longest()", new: "4*s.TTL",
		by: "changes",
	},
	{
		what: "V9b the time that a sharer has left is cut to the present TTL",
		in:   "relay/internal/site/Sharers.Merge", old: "at.Longest()", new: "at.TTL",
		by: "changes",
	},
	{
		what: "V9c a voter forgets a downgraded hold before its lease ends",
		in:   "relay/ledger.record", old: "g.site.Now.Add(g.site.Longest())", new: "g.site.Now.Add(g.site.TTL)",
		by: "changes",
	},
	{
		what: "V9d a voter forgets a forced end before the lease ends",
		in:   "relay/stubs.record", old: "max(stub.Until, s.site.Now.Add(2*s.site.Longest()))", new: "s.site.Now.Add(2 * s.site.TTL)",
		by: "changes",
	},
	{
		what: "V9e a voter erases a memo while earlier carriers have long leases",
		in:   "relay/voter.receiveDrop", old: "v.site.Longest() + v.site.Slack(v.site.Longest())", new: "v.site.TTL + v.site.Slack(v.site.TTL)",
		by: "changes",
	},
	{
		what: "V9f a stub ends as early as before the TTL has risen",
		in:   "relay/Process.adopt", old: "l.voter.stubs.prolong()", new: "",
		by: "unit",
	},
	{
		what: "V10a only new voters fetch the memos",
		in:   "relay/Process.copies", old: "p.site.Votes && !p.fetched &&", new: "p.site.Votes && p.blank &&",
		by: "changes",
	},
	{
		what: "V10b a voter settles before the memos are on its disk",
		in:   "relay/Process.Settles", old: "(p.blank || p.copies())", new: "p.blank",
		by: "changes",
	},
	{
		what: "V10c a voter with a damaged memo counts itself",
		in:   "relay/Process.recovers", old: " || p.damaged", new: "",
		by: "changes",
	},
	{
		what: "V11a half of the voters tell the newest memo",
		in:   "relay/register.learn", old: "!r.site.Informed(knows)", new: "!r.site.Voters.InEveryMajority(knows)",
		by: "changes",
	},
	{
		what: "V11b half of the voters refuse a ticket",
		in:   "relay/carried.receiveChecked", old: "h.site.Informed(", new: "h.site.Voters.InEveryMajority(",
		by: "changes",
	},
	{
		what: "V12a a former voter keeps its memos",
		in:   "relay/Process.adopt", old: "if voted && !p.site.Votes || !voted && p.remembers() {", new: "if false {",
		also: []edit{{"relay/Process.isStale", "return p.site.Config != nil && !p.site.Votes && p.remembers()", "return false"}},
		by:   "changes",
	},
	{
		what: "V12b a new voter stores memos before it has fetched",
		in:   "relay/voter.trusts", old: "case v.isNew():", new: "case false:",
		by: "changes",
	},
	{
		what: "V12c a new voter trusts what is on its links",
		in:   "relay/Process.copied", old: "p.sources[i].suspect = true", new: "",
		by: "changes",
	},
	{
		what: "V12d a voter erases while MEMOS are on their way",
		in:   "relay/Process.erase", old: " && !p.copies()", new: "",
		by: "changes",
	},
	{
		what: "V12e a peer with memos from before an offline change can get a vote",
		in:   "relay/Process.Settles", old: " || !p.site.Votes && len(p.memos.list) > 0", new: "",
		by: "unit",
	},
	{
		what: "V13a an empty directory votes in version 0",
		in:   "relay/internal/site/New", old: " && s.ID == algo.Founder", new: "",
		by: "changes",
	},
	{
		what: "V13b a vote belongs to a name",
		in:   "relay/internal/site/Site.Configure", old: "c.HasVote(s.Self, s.ID)", new: "slices.Contains(c.Voters(), s.Self)",
		by: "changes",
	},
	{
		what: "V13c a candidate counts on a voter that has lost its directory",
		in:   "relay/internal/site/Site.MayVote", old: "s.Reaches(v) && !s.Peers[v].Voteless", new: "s.Reaches(v)",
		by: "changes",
	},
	{
		what: "doubt: a voter stops being blank",
		in:   "relay/Process.fetch", old: "if p.doubts {", new: "if false {",
		by: "changes",
	},
	{
		what: "doubt: a voter lets the others stop being blank",
		in:   "relay/Process.receiveFetch", old: "!p.site.Votes || p.doubts", new: "!p.site.Votes",
		by: "changes",
	},
}
