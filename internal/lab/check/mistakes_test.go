package check

import (
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/overlay"
)

// mistakes are the rules by which holds with leases are judged, each broken on
// purpose. The oracle must catch every one, without the runs written by hand.
var mistakes = []struct{ what, in, old, new string }{
	{"a bound is the largest that was seen, not the least", "clocks.hear", "*bound = min(*bound, e.At.Sub(e.Sent.At))", "if x := e.At.Sub(e.Sent.At); *bound == noBound || x > *bound {\n*bound = x\n}"},
	{"the bound is for the clocks the other way round", "clocks.hear", "bound := &k.ahead[from*k.peers+e.Who]", "bound := &k.ahead[e.Who*k.peers+from]"},
	{"the last bound counts, not the least", "clocks.hear", "*bound = min(*bound, e.At.Sub(e.Sent.At))", "*bound = e.At.Sub(e.Sent.At)"},
	{"bounds do not add up along a chain", "clocks.chain", "*bound = min(*bound, first+second)", "*bound = min(*bound, first)"},
	{"chains are not looked at", "checker.finish", "c.clocks.chain()", "_ = c.clocks"},
	{"clocks that were never compared are equal", "newClocks", "k.ahead[i] = noBound", "k.ahead[i] = 0"},
	{"the clocks are taken to be equal", "clocks.before", "return ok && !at.Add(ahead).After(bt)", "return ok && !at.After(bt) && ahead == ahead"},
	{"the offset is taken off, not added", "clocks.before", "at.Add(ahead)", "at.Add(-ahead)"},
	{"a second more or less is all right", "clocks.before", "at.Add(ahead)", "at.Add(ahead - 1_000_000_000)"},

	{"a smaller token is not noticed when clocks order the holds", "checker.growth", "if second.token < first.token {", "if false {"},
	{"clocks do not clear who came before in the order of events", "checker.settle", "case c.overBefore(a, b):", "case false:"},
	{"clocks do not clear who comes later in the order of events", "checker.settle", "case c.overBefore(b, a):", "case false:"},
	{"those behind the frontier are not compared", "checker.settle", "\t\tc.behind(l, a, b)\n", ""},
	{"an overlap that messages prove is left to the clocks", "checker.judge", "if p.together() {", "if false {"},
	{"to have seen the other is proof enough", "pair.together", "(p.after || b.ended == exited && p.saw[1]) && !a.blind", "!a.blind"},
	{"holds with leases are judged as those without", "checker.judge", "case a.leased || b.leased:", "case false:"},
	{"what ended with its peer is as good as left", "pair.together", "return a.ended == exited && p.saw[0]", "return p.saw[0]"},
	{"pairs that only clocks can judge are forgotten", "checker.judge", "c.pending = append(c.pending, pending{l, p})", "_ = p"},

	{"who is off the frontier by the clocks is not compared at the end", "checker.meet", "c.pending = append(c.pending, pending{l, &pair{a: earlier", "_ = append(c.pending, pending{l, &pair{a: earlier"},
	{"a hold that was killed is over at once", "hold.finish", "case h.ended == lost, h.ended == died:\n\t\th.over = h.deadline", "case h.ended == lost:\n\t\th.over = h.deadline\n\tcase h.ended == died:\n\t\th.over = e.At"},
	{"a hold is over when its lease is, though it was left later", "hold.finish", "case h.ended == exited, h.ended == lost && e.At.Before(h.deadline):", "case e != nil && e.At.Before(h.deadline):"},
	{"a hold that was lost early lasts until its lease is over", "hold.finish", "h.ended == lost && e.At.Before(h.deadline):", "false:"},
	{"a loss is over when it is noticed", "hold.finish", "h.ended == lost && e.At.Before(h.deadline):", "h.ended == lost:"},
	{"an extension is ignored", "checker.extend", "h.lease(e)", "_ = e"},
	{"an extension may shorten a lease", "hold.lease", "deadline.After(h.deadline)", "true"},
	{"an extension with another token counts", "checker.extend", "case e.Token != h.token:", "case false:"},
	{"who has left may stay longer", "checker.extend", "case h == nil && !t.unseen:\n\t\tc.violation(requests, l.name, []history.Pos{e.Pos}, \"%s may", "case false:\n\t\tc.violation(requests, l.name, []history.Pos{e.Pos}, \"%s may"},
	{"tokens are compared along the frontier alone", "checker.token", "for i := len(l.entries) - 1; i >= at && !found; i-- {", "for i := len(l.entries) - 1; i >= len(l.entries)-1 && i >= at && !found; i-- {"},
	{"a crash ends nothing", "checker.event", "case trace.Crash:\n\t\tc.kill(e)", "case trace.Crash:"},

	{"any number of parts may be taken", "checker.room", "if !h.limited() || ", "if true || "},
	{"others may be inside beside the whole lock", "hold.shares", "!h.share.Whole() && !other.share.Whole() && h.share.Of == other.share.Of", "h.share.Whole() || other.share.Whole() || h.share.Of == other.share.Of"},
	{"the number of parts may differ", "hold.shares", "!h.share.Whole() && !other.share.Whole() && h.share.Of == other.share.Of", "!h.share.Whole() && !other.share.Whole()"},
	{"resources may refuse somebody who is inside", "hold.fits", "h.shares(other) && h.token >= other.lowest && other.token >= h.lowest", "h.shares(other)"},
	{"who may have been inside was", "checker.crowd", "return a.meets(b).together() || b.meets(a).together()", "return true"},
	{"what each was inside beside, all were inside beside", "crowd.among", "return !related(y, h)", "return y == x.last && !related(y, h)"},
	{"a hold that lets others in goes on as before", "checker.extend", "if e.Share != (algo.Share{}) {", "if false {"},
	{"a hold that lets others in has always done so", "checker.downgrade", "\tc.end(l, t, h, exited, e)\n", "\tif h.share = e.Share; true {\n\t\treturn h\n\t}\n"},
	{"whom an earlier sharer has followed does not matter", "checker.meet", "range earlier.behind", "range earlier.behind[:0]"},
	{"clocks say nothing of the tokens of sharers", "checker.finish", "c.sharedTokens(l)", ""},
	{"a sharer may have a lower token than a hold that excludes it", "checker.token", "x.took.Excludes(h.took) || ", ""},
	{"a sharer may have a lower token than one that entered before it asked", "checker.token", " || asked != nil && asked.Has(x.who, x.index)", ""},
	{"sharers that waited together must enter in order", "checker.token", "asked.Has(x.who, x.index)", "true"},
	{"by the clocks, a sharer has asked long before", "checker.precedes", "-h.waited", "-h.waited - time.Hour"},
	{"of several holds of a peer the first one ends", "turn.hold", "return h.token == token })", "return true })"},
	{"who shares a lock must be alone in the shared file", "checker.section", "known != nil && !known.share.Whole()", "false"},

	{"a loss is reported as of when it was noticed", "checker.breakOff", "\"was lost when its lease ran out\", h.deadline", "\"was lost when its lease ran out\", e.At"},
	{"a hold that was lost early is reported as run out", "checker.breakOff", "case h.ended == lost && e.At.Before(h.deadline) ||", "case false ||"},
	{"the next one is the hold itself", "checker.listBroken", "\t\t\tat++\n", "\t\t\tbreak\n"},
	{"a death is measured from the start after it", "checker.breakOff", "c.peers[h.who].latest, \"than", "e.At, \"than"},
	{"a hold that ended at a stop is told as killed", "checker.breakOff", "case e != nil && e.Kind == trace.Stop: //", "case false: //"},

	{"tokens in the shared file may stay the same", "checker.section", "x.token <= s.stays[i-1].token", "x.token < s.stays[i-1].token-1"},
	{"who has lost its hold must not write late", "checker.stay", "case known != nil && known.lost:", "case false:"},
	{"who died inside should have written an exit", "checker.stay", "case x.exit.Line == 0 && known != nil && known.gone: // killed inside", "case false:"},
	{"stays in the shared file may overlap", "section.line", "if last != nil && last.exit.Line == 0 {", "if false {"},
	{"an exit that is missing at the end is all right", "checker.stay", "(x.exit.Line > 0 || known != nil && !known.clean)", "true"},
	{"who never knew of its entry should have written", "checker.unwritten", "x.token}] && x.clean {", "x.token}] {"},
}

// TestMistakes makes every mistake and demands that the oracle catches it:
//
//	CONCH_TESTS=deep go test ./internal/lab/check -run TestMistakes -v
func TestMistakes(t *testing.T) {
	for _, m := range mistakes {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{In: m.in, Old: m.old, New: m.new}, "AgreeWithOracle|AgreeOnMistakes|SectionAgrees|TestShares", "5m")
	}
	moveMistakes(t)
}

func moveMistakes(t *testing.T) {
	for _, m := range []struct{ what, in, old, new string }{
		{"letting go ends a hold", "checker.follow", "case trace.LetGo:\n\t\tdelete(j.carriers, e.Who)\n\tcase trace.Exit,", "case trace.LetGo, trace.Exit,"},
		{"a hold with a ticket dies with its peer", "checker.follow", "case trace.Ticket, trace.LetGo,", "case trace.LetGo,"},
		{"only the first lease counts", "checker.carry", "j.leases[e.Who] = e.At.Add(e.Lease)", ""},
		{"a hold that ran out is not looked at again", "checker.carry", "j = c.revive(l, j.hold, e)", "return"},
		{"a late renewal revives a hold that has left", "checker.follow", "if j.left = true; j.hold", "if j.hold"},
		{"a hold that is not resumed is compared with nobody", "checker.strand", "j.hold.endIndex = math.MaxUint64\n\tc.end(l, new(turn), j.hold, how, nil)", "j.hold.endIndex, j.hold.pairs = math.MaxUint64, nil\n\tc.end(l, new(turn), j.hold, how, nil)"},
		{"any token can be resumed", "checker.depart", "!e.Past.Blind &&", "false &&"},
		{"a share may grow with a move", "checker.carry", "c.checkShare(l, j, e)", ""},
		{"a moved hold may take more parts", "hold.outgrownBy", " || e.Share.Take > h.share.Take", ""},
		{"a share may grow after two moves", "checker.follow", "e.Kind == trace.Exit && !j.left", "false"},
		{"an attempt that is accepted late is a violation", "checker.checkShare", "case !j.movedFirst:", "case true:"},
		{"a hold ends at the peer where it entered", "checker.end", "e.Pos, e.Who, e.Index", "e.Pos, h.who, e.Index"},
	} {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{In: m.in, Old: m.old, New: m.new}, "TestMove", "1m")
	}
}
