package partition_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/partition"
	"github.com/conchlock/conch/view"
)

func TestSlowFunctionDelaysOnlyItsPartition(t *testing.T) {
	withService(t, 3, 6, func(s *service) {
		ctx, stop := context.WithCancel(s.Context())
		finish, result := make(chan struct{}), make(chan error)
		work := func(ctx context.Context, p int, hold *conch.Hold) error {
			if p == 0 {
				<-finish
			}
			return idle(ctx, p, hold)
		}
		locks := s.cluster.Client("a")
		go func() { result <- partition.Run(ctx, locks, "orders", s.n, work, partition.WithErrorHandler(s.record)) }()
		synctest.Sleep(time.Second)
		leaving, staying := s.client("b"), s.client("c")
		synctest.Sleep(3 * time.Second)

		// A replica that is stopping must neither keep its share nor inherit another.
		stop()
		s.stop(leaving)
		synctest.Sleep(time.Second)
		if share := s.share(staying); share != 5 {
			s.Errorf("the last replica has %d partitions, want all but the slow one", share)
		}

		synctest.Sleep(10 * time.Second)
		if errs := s.reported(); len(errs) != 1 || !strings.Contains(errs[0].Error(), "partition 0: the function is still running") {
			s.Errorf("got %v, want one warning about the slow function", errs)
		}

		close(finish)
		if err := <-result; err != nil {
			s.Error(err)
		}
		s.expect(time.Second)
	})
}

// unwatchable is a client whose peer has no room for another watch.
type unwatchable struct{ conch.Locks }

func (unwatchable) Watch(context.Context, string, func(view.View) error) error {
	return client.ErrTooMany
}

func TestReplicaThatCannotWatchGetsNoShare(t *testing.T) {
	withService(t, 3, 4, func(s *service) {
		sound := s.client("a")
		s.expect(settle)
		s.start(&replica{locks: unwatchable{s.cluster.Client("b")}})
		synctest.Sleep(settle)
		if share := s.share(sound); share != 4 {
			s.Errorf("the sound replica has %d partitions, want all 4", share)
		}
		if errs := s.reported(); len(errs) == 0 || !errors.Is(errs[0], client.ErrTooMany) {
			s.Errorf("got %v, want ErrTooMany", errs)
		}
	})
}

// The replicas that crash are the leader and its next successors.
func TestSeveralReplicasCrashTogether(t *testing.T) {
	withService(t, 3, 4, func(s *service) {
		var doomed []*replica
		for range 3 {
			doomed = append(doomed, s.client("a"))
			synctest.Sleep(time.Second / 2)
		}
		s.client("b")
		s.expect(settle)

		for _, r := range doomed {
			s.kill(r)
		}
		s.expectMoves("three crashes", ttl*3/2+time.Second, 3, 3)
	})
}

// The functions of the service check that the two numbers are never in use together.
func TestNewNumberWaitsDuringFaults(t *testing.T) {
	t.Parallel()
	for i, fault := range []func(s *service, old *replica){
		func(s *service, old *replica) { s.cut(old) },
		func(s *service, _ *replica) { s.cluster.Restart("d") },
		func(s *service, old *replica) { s.setFaulty(old, true); s.cluster.Cut("d") },
		func(s *service, old *replica) { s.setFaulty(old, true); s.cluster.Crash("d"); s.cluster.Restart("d") },
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			withService(t, 4, 2, func(s *service) {
				old := s.client("d")
				s.expect(time.Second)
				s.n = 3
				s.client("a")
				s.client("d,b")
				synctest.Sleep(time.Second)

				fault(s, old)
				synctest.Sleep(settle)
				s.cluster.Heal()
				s.kill(old)
				s.expect(ttl + settle)
			})
		})
	}
}
