package algotest_test

// votersMistakes break the rules of docs/algorithms/voters.md.
var votersMistakes = []mistake{
	{
		what: "V2a a voter settles while old leases run",
		in:   "relay/Process.Settles", old: "return max(p.abstains, p.lapses)", new: "return p.abstains",
		by: "changes",
	},
	{
		what: "V2b the wait begins before a majority has adopted",
		in:   "relay/Process.countAdopters", old: "p.agrees(v) && !p.peers[v].voteless", new: "true",
		by: "changes",
	},
	{
		what: "V2c a voter that has lost its directory counts as one that has adopted",
		in:   "relay/Process.greet", old: "msg.Adopted{Version: p.current(), Votes: p.votes}", new: "msg.Adopted{p.current(), true}",
		by: "changes",
	},
	{
		what: "V3a the floor does not reach the locks that a voter has forgotten",
		in:   "relay/Process.configure", old: "p.folded = max(p.folded, c.Floor)", new: "",
		by: "changes",
	},
	{
		what: "V3b the floor does not reach the locks that a voter knows",
		in:   "relay/lock.forgetCounts", old: "max(l.voter.base, l.config.Floor)", new: "l.voter.base",
		by: "changes",
	},
	{
		what: "V4a questions and answers count in any version",
		in:   "relay/Process.Step", old: " && (p.agrees(from) || crosses(in.Message))", new: "",
		by: "changes",
	},
	{
		what: "V4b a new link does not name the version",
		in:   "relay/Process.link", old: "p.greet(i)", new: "",
		by: "changes",
	},
	{
		what: "V4c a peer that knows no versions keeps its link",
		in:   "relay/Process.greet", old: "*o = peer{}", new: "",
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
		in:   "relay/lock.forgetCounts", old: "l.voter.vote.inquired = !l.voter.vote.term.IsZero()", new: "l.voter.ledger.sharerList = nil",
		by: "changes",
	},
	{
		what: "V5c a candidate keeps its votes",
		in:   "relay/lock.forgetCounts", old: "l.candidate.ballots, l.candidate.told = nil, false",
		new: "l.candidate.ballots = append(l.candidate.ballots, make([]ballot, l.seats())...)",
		by:  "changes",
	},
	{
		what: "V5d an owner keeps its support",
		in:   "relay/lock.forgetCounts", old: "o.support = make([]support, l.seats())", new: "o.support = append(o.support, make([]support, l.seats())...)",
		by: "changes",
	},
	{
		what: "V5e a sharer keeps its grants",
		in:   "relay/lock.forgetCounts", old: "granted = make([]algo.Instant, l.seats())",
		new: "granted = append(l.stays.list[i].granted, make([]algo.Instant, l.seats())...)",
		by:  "changes",
	},
	{
		what: "V5f a carrier keeps its support",
		in:   "relay/lock.forgetCounts", old: "h.granted = make([]support, l.seats()),", new: "h.granted = append(h.support, make([]support, l.seats())...),",
		by: "changes",
	},
	{
		what: "V5g a new voter votes for requests that have long been served",
		in:   "relay/Process.adopt", old: "l.queue.waiting = nil", new: "",
		by: "changes",
	},
	{
		what: "V6a a new voter shuts a sharer out",
		in:   "relay/owner.unseals", old: "return o.changing() && !o.room.empty()", new: "return false",
		by: "changes",
	},
	{
		what: "V6b a short lease is renewed at the pace of a long one",
		in:   "relay/Process.retry", old: "min(p.ttl, p.config.Before) / 6", new: "p.ttl / 6",
		by: "changes",
	},
	{
		what: "V6c a new voter votes before it has heard of the sharers",
		in:   "relay/voter.elect", old: "case v.now < v.joins:", new: "case false:",
		by: "changes",
	},
	{
		what: "V6d sharers do not tell a new voter of themselves",
		in:   "relay/Process.meet", old: "l.stays.introduce(i)", new: "",
		by: "changes",
	},
	{
		what: "V7a a renewal shortens a vote",
		in:   "relay/voter.renewVote", old: "max(v.vote.expiry, v.now.Add(v.ttl))", new: "v.now.Add(v.ttl)",
		by: "changes voters",
	},
	{
		what: "V7b a renewal grants what is left of an earlier version's promise",
		in:   "relay/voter.renewVote", old: "c.lease(v.now.Add(v.ttl))", new: "c.lease(v.vote.expiry)",
		by: "changes",
	},
	{
		what: "V8 a voter abstains only for the present TTL",
		in:   "relay/New", old: "p.abstains = s.Now.Add(max(s.Bound, ", new: "p.abstains = s.Now.Add(max(0, ",
		by: "changes",
	},
	{
		what: "V9a a lease of the version before is taken for forged",
		in:   "relay/Process.deadlineOf", old: "4*p.longest()", new: "4*p.ttl",
		by: "changes",
	},
	{
		what: "V9b the time that a sharer has left is cut to the present TTL",
		in:   "relay/sharerList.merge", old: "p.longest()", new: "p.ttl",
		by: "changes",
	},
	{
		what: "V9c a voter forgets a downgraded hold before its lease ends",
		in:   "relay/ledger.record", old: "g.now.Add(g.longest())", new: "g.now.Add(g.ttl)",
		by: "changes",
	},
	{
		what: "V9d a voter forgets a forced end before the lease ends",
		in:   "relay/stubs.record", old: "max(stub.Until, s.now.Add(2*s.longest()))", new: "s.now.Add(2 * s.ttl)",
		by: "changes",
	},
	{
		what: "V9e a voter erases a memo while earlier carriers have long leases",
		in:   "relay/voter.receiveDrop", old: "v.longest() + v.slack(v.longest())", new: "v.ttl + v.slack(v.ttl)",
		by: "changes",
	},
	{
		what: "V9f a stub ends as early as before the TTL has risen",
		in:   "relay/Process.adopt", old: "l.voter.stubs.prolong()", new: "",
		by: "unit",
	},
	{
		what: "V10a only new voters fetch the memos",
		in:   "relay/Process.copies", old: "p.votes && !p.fetched &&", new: "p.votes && p.blank &&",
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
		in:   "relay/register.learn", old: "!r.informed(knows)", new: "!r.voters.inEveryMajority(knows)",
		by: "changes",
	},
	{
		what: "V11b half of the voters refuse a ticket",
		in:   "relay/carried.receiveChecked", old: "h.informed(", new: "h.voters.inEveryMajority(",
		by: "changes",
	},
	{
		what: "V12a a former voter keeps its memos",
		in:   "relay/Process.adopt", old: "if voted && !p.votes || !voted && p.remembers() {", new: "if false {",
		also: []edit{{"relay/Process.isStale", "return p.config != nil && !p.votes && p.remembers()", "return false"}},
		by:   "changes",
	},
	{
		what: "V12b a new voter stores memos before it has fetched",
		in:   "relay/voter.trusts", old: "case v.isNew():", new: "case false:",
		by: "changes",
	},
	{
		what: "V12c a new voter trusts what is on its links",
		in:   "relay/Process.copied", old: "o.suspect = true", new: "",
		by: "changes",
	},
	{
		what: "V12d a voter erases while MEMOS are on their way",
		in:   "relay/Process.erase", old: " && !p.copies()", new: "",
		by: "changes",
	},
	{
		what: "V12e a peer with memos from before an offline change can get a vote",
		in:   "relay/Process.Settles", old: " || !p.votes && len(p.memos.list) > 0", new: "",
		by: "unit",
	},
	{
		what: "V13a an empty directory votes in version 0",
		in:   "relay/Process.resumeVersion", old: "p.votes = p.votes && p.id == algo.Founder", new: "",
		by: "changes",
	},
	{
		what: "V13b a vote belongs to a name",
		in:   "relay/Process.configure", old: "c.HasVote(p.self, p.id)", new: "slices.Contains(c.Voters(), p.self)",
		by: "changes",
	},
	{
		what: "V13c a candidate counts on a voter that has lost its directory",
		in:   "relay/Process.mayVote", old: "p.reaches(v) && !p.peers[v].voteless", new: "p.reaches(v)",
		by: "changes",
	},
	{
		what: "doubt: a voter stops being blank",
		in:   "relay/Process.fetch", old: "if p.doubts {", new: "if false {",
		by: "changes",
	},
	{
		what: "doubt: a voter lets the others stop being blank",
		in:   "relay/Process.receiveFetch", old: "!p.votes || p.doubts", new: "!p.votes",
		by: "changes",
	},
}
