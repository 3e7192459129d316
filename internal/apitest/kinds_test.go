package apitest

import (
	"testing"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/testkit/holdkind"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// kindCluster is a cluster in which a test takes one kind of hold.
type kindCluster struct {
	*conchtest.Cluster
	t    *testing.T
	kind holdkind.Kind
}

// withKinds is withEditors for each kind of hold. The quick level adds only a client's long lease.
func withKinds(t *testing.T, test func(t *testing.T, c kindCluster, k editor)) {
	t.Parallel()
	for name, open := range editors() {
		t.Run(name, func(t *testing.T) {
			holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
				if kind == holdkind.Step || kind == holdkind.Lease && name != "client" {
					longtest.Skip(t)
				}
				c := kind.Cluster(t, 4)
				test(t, kindCluster{c, t, kind}, open(c))
			})
		})
	}
}

func (c kindCluster) mutex(at conch.Locks, lock string) *conch.Mutex {
	c.t.Helper()
	return c.kind.Mutex(c.t, at, lock)
}

// release ends the reservation under which steps have run.
func (c kindCluster) release(lock string) {
	c.t.Helper()
	c.kind.Release(c.t, c.Peer("d"), lock)
}

// runs reports whether a job has run, and leaves its lock free.
func (c kindCluster) runs(at conch.Locks, lock, key string) bool {
	c.t.Helper()
	defer c.release(lock)
	return runs(c.t, c.kind.Locks(c.t, at), lock, key)
}
