package membership_test

import (
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/overlay"
)

func TestMistakes(t *testing.T) {
	for _, m := range []struct{ what, test, in, old, new string }{
		{"A1, V1: two voters change at once", "RandomRuns", "follows", "len(changed) > 1", "len(changed) > 2"},
		{"A2: a lower ballot is accepted", "RandomRuns", "Machine.admits", "ballot.Compare(m.record.Promised) < 0", "false"},
		{"A2: an accepted value is ignored", "RandomRuns", "Machine.receivePromise", "p.value = p.latest.Value; p.value == nil", "p.value == nil"},
		{"A2: any accepted value is taken", "RandomRuns", "Machine.receivePromise", "a.Accepted.Compare(p.latest.Accepted) > 0", "p.latest.Value == nil"},
		{"A2: half of the voters are enough", "RandomRuns", "Machine.majority", "> len(m.missing())", ">= len(m.missing())"},
		{"A2: an answer counts in another ballot", "RandomRuns", "Machine.counts", "ballot != p.ballot", "p.ballot.IsZero()"},
		{"A3: a voter answers before it is settled", "RandomRuns", "Machine.answers", "return m.settled", "return true"},
		{"A3: a new voter need not be settled", "RandomRuns", "Machine.newcomer", "r.Settled && ", ""},
		{"A4: the floor stays", "RandomRuns", "Machine.receivePromise", "max(p.floor, a.Highest)", "max(p.floor, 0)"},
		{"A5: a promise is not synced", "RandomRuns", "Machine.receivePrepare", "m.keep()\n\t\tm.send(from, Promise", "m.send(from, Promise"},
		{"A5: an acceptance is not synced", "RandomRuns", "Machine.receiveAccept", "m.keep()\n\t\tm.send(from, Accepted", "m.send(from, Accepted"},
		{"A5: a version is not synced", "RandomRuns", "Machine.learn", "m.keep()\n\tm.announce()", "m.announce()"},
		{"A6: a voter answers without the setting", "RandomRuns", "Machine.answers", "!m.managed || ", ""},
		{"A6: a wiped voter answers", "RandomRuns", "Machine.answers", " || !c.HasVote(m.self, m.record.ID)", ""},
		{"A7: a version of another cluster is adopted", "LearnsOnlyOfItsCluster", "Machine.learn", " || Belongs(m.self, m.record.ID, true, own, c) != nil", ""},
		{"A8: a founder joins a recovered cluster", "Belongs", "Belongs", "id == algo.Founder && other.Recovered", "false"},
		{"a change of the policy alone is no change", "AnotherPolicyIsAnotherChange", "sameChange", " && a.Policy.Equal(b.Policy)", ""},
		{"an undecided change is called refused", "RandomRuns", "proposal.failure", "if p.offered {", "if false {"},
	} {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{In: m.in, Old: m.old, New: m.new}, "^Test"+m.test+"$", "5m")
	}
}
