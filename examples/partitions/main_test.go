package main

import (
	"context"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/conchtest"
)

// service is a cluster of three peers, and the replicas that use it.
type service struct {
	*testing.T
	cluster *conchtest.Cluster
	clients map[string]*client.Client
	stops   map[string]func()

	mu     sync.Mutex
	owners map[int]string
	starts int // how often a replica has begun to work on a partition
}

// withService runs a test in virtual time. Three replicas each begin at another peer, and one knows only b.
func withService(t *testing.T, test func(*service)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s := &service{T: t, cluster: conchtest.New(t, 3), clients: map[string]*client.Client{}, stops: map[string]func(){}, owners: map[int]string{}}
		s.start("r1", "a,b,c")
		s.start("r2", "b,c,a")
		s.start("r3", "c,a,b")
		s.start("r4", "b")
		s.expect(time.Second, "r1", "r2", "r3", "r4")
		test(s)
	})
}

func (s *service) start(name, peers string) {
	locks := s.cluster.Client(peers)
	ctx, cancel := context.WithCancel(s.Context())
	var running sync.WaitGroup
	running.Go(func() {
		spread(ctx, locks, name, func(ctx context.Context, partition int, _ conch.Token) error {
			s.mu.Lock()
			if other := s.owners[partition]; other != "" {
				s.Errorf("%s and %s both own partition %d", other, name, partition)
			}
			s.owners[partition] = name
			s.starts++
			s.mu.Unlock()

			<-ctx.Done()
			s.mu.Lock()
			defer s.mu.Unlock()
			delete(s.owners, partition)
			return nil
		})
	})
	s.clients[name], s.stops[name] = locks, func() { cancel(); running.Wait() }
	s.Cleanup(s.stops[name])
}

// expect lets time pass. Then each partition must have an owner, and the replicas must have even shares.
func (s *service) expect(after time.Duration, replicas ...string) (starts int) {
	s.Helper()
	time.Sleep(after)
	s.mu.Lock()
	defer s.mu.Unlock()
	shares := make(map[string]int)
	for _, owner := range s.owners {
		shares[owner]++
	}
	sizes := slices.Collect(maps.Values(shares))
	if len(s.owners) != partitions || !slices.Equal(slices.Sorted(maps.Keys(shares)), replicas) || slices.Max(sizes) > slices.Min(sizes)+1 {
		s.Fatalf("the owners are %v, want even shares for %v", s.owners, replicas)
	}
	return s.starts
}

func TestReplicasComeAndGo(t *testing.T) {
	withService(t, func(s *service) {
		s.start("r5", "a,b,c")
		s.expect(time.Second, "r1", "r2", "r3", "r4", "r5")
		s.stops["r1"]()
		s.expect(time.Second, "r2", "r3", "r4", "r5")

		s.cluster.CutClient(s.clients["r2"]) // To the others, that is a crash.
		s.expect(12*time.Second, "r3", "r4", "r5")
		time.Sleep(20 * time.Second) // Its watch gives up.
		s.cluster.HealClient(s.clients["r2"])
		s.expect(12*time.Second, "r2", "r3", "r4", "r5")
	})
}

func TestPeerFails(t *testing.T) {
	for name, fault := range map[string]struct{ begin, end func(*conchtest.Cluster) }{
		"crash":   {func(c *conchtest.Cluster) { c.Crash("b") }, func(c *conchtest.Cluster) { c.Restart("b") }},
		"cut off": {func(c *conchtest.Cluster) { c.Cut("b") }, func(c *conchtest.Cluster) { c.Heal() }},
	} {
		t.Run(name, func(t *testing.T) {
			withService(t, func(s *service) {
				fault.begin(s.cluster)
				s.expect(12*time.Second, "r1", "r2", "r3") // The watch of r2 was at b, too.
				fault.end(s.cluster)
				s.expect(12*time.Second, "r1", "r2", "r3", "r4")
			})
		})
	}
}

func TestRollingRestartMovesNoPartition(t *testing.T) {
	withService(t, func(s *service) {
		before := s.expect(time.Second, "r1", "r2", "r3", "r4")
		for i, peer := range []string{"a", "b", "c", "a", "b", "c"} {
			s.cluster.Stop(peer)
			time.Sleep(time.Duration(i) * 200 * time.Millisecond)
			s.cluster.Restart(peer)
			if after := s.expect(3*time.Second, "r1", "r2", "r3", "r4"); after != before {
				s.Fatalf("the restart of %s has moved %d partitions", peer, after-before)
			}
		}
	})
}
