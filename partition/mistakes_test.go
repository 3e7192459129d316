package partition_test

import (
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/overlay"
)

// TestMistakes breaks the rules that keep two owners from the same work, and demands that a test notices:
//
//	CONCH_TESTS=deep go test ./partition -run TestMistakes -v
func TestMistakes(t *testing.T) {
	t.Parallel()
	for _, m := range []struct{ what, tests, in, old, new string }{
		{"owners share the lock of a partition", "ReplicasComeAndGo", "replica.own", `r.locks.Mutex(r.name + "/" + strconv.Itoa(partition))`, `r.locks.RWMutex(r.name + "/" + strconv.Itoa(partition)).RLocker()`},
		{"a function goes on after its hold has ended", "EndedHoldsAreTakenAgain", "replica.own", "func(ctx context.Context, hold", "func(_ context.Context, hold"},
		{"members need not agree on the number of partitions", "NumberOfPartitionsChanges", "replica.join", "r.n*roomPerPartition", "roomPerPartition"},
		{"a member leaves before its work has stopped", "NumberOfPartitionsChanges", "replica.serve", "tasks.Wait()", ""},
		{"each spelling of a name has its own locks", "SpellingOfName", "Run", "name, err := algo.LockName(name)", "_, err := algo.LockName(name)"},
	} {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{In: m.in, Old: m.old, New: m.new}, m.tests, "2m")
	}
}
