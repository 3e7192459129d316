package membership_test

import (
	"testing"

	"github.com/conchlock/conch/internal/lab/longtest"
	"github.com/conchlock/conch/internal/lab/overlay"
)

func TestMistakes(t *testing.T) {
	for _, m := range []struct{ what, test, file, old, new string }{
		{"A1, V1: two voters change at once", "RandomRuns", "change.go", "len(changed) > 1", "len(changed) > 2"},
		{"A2: a lower ballot is accepted", "RandomRuns", "acceptor.go", "ballot.Compare(m.record.Promised) < 0", "false"},
		{"A2: an accepted value is ignored", "RandomRuns", "proposer.go", "p.value = p.latest.Value; p.value == nil", "p.value == nil"},
		{"A2: any accepted value is taken", "RandomRuns", "proposer.go", "a.Accepted.Compare(p.latest.Accepted) > 0", "p.latest.Value == nil"},
		{"A2: half of the voters are enough", "RandomRuns", "proposer.go", "> len(m.missing())", ">= len(m.missing())"},
		{"A2: an answer counts in another ballot", "RandomRuns", "proposer.go", "ballot != p.ballot", "p.ballot.IsZero()"},
		{"A3: a voter answers before it is settled", "RandomRuns", "acceptor.go", "return m.settled", "return true"},
		{"A3: a new voter need not be settled", "RandomRuns", "proposer.go", "r.Settled && ", ""},
		{"A4: the floor stays", "RandomRuns", "proposer.go", "max(p.floor, a.Highest)", "max(p.floor, 0)"},
		{"A5: a promise is not synced", "RandomRuns", "acceptor.go", "m.keep()\n\t\tm.send(from, Promise", "m.send(from, Promise"},
		{"A5: an acceptance is not synced", "RandomRuns", "acceptor.go", "m.keep()\n\t\tm.send(from, Accepted", "m.send(from, Accepted"},
		{"A5: a version is not synced", "RandomRuns", "membership.go", "m.keep()\n\tm.announce()", "m.announce()"},
		{"A6: a voter answers without the setting", "RandomRuns", "acceptor.go", "!m.managed || ", ""},
		{"A6: a wiped voter answers", "RandomRuns", "acceptor.go", " || !c.HasVote(m.self, m.record.ID)", ""},
		{"A7: a version of another cluster is adopted", "LearnsOnlyOfItsCluster", "membership.go", " || Belongs(m.self, m.record.ID, true, own, c) != nil", ""},
		{"A8: a founder joins a recovered cluster", "Belongs", "change.go", "id == algo.Founder && other.Recovered", "false"},
		{"an undecided change is called refused", "RandomRuns", "proposer.go", "if p.offered {", "if false {"},
	} {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{File: m.file, Old: m.old, New: m.new}, "^Test"+m.test+"$", "5m")
	}
}
