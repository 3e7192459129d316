package partition_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/partition"
)

const (
	ttl = conch.DefaultTTL
	// settle is enough for a lease to end, and for a new replica to get its share.
	settle = 2*ttl + 2*time.Second
)

// service is a cluster with the voters a, b and c, and replicas whose functions check that they are alone.
type service struct {
	testing.TB
	cluster  *conchtest.Cluster
	n        int           // partitions of the replicas that start from now on
	stopping time.Duration // how long the functions take to return

	mu      sync.Mutex
	running []*replica
	started int
	calls   map[*call]bool      // those that have not returned
	tokens  map[int]conch.Token // the latest of each partition
	moves   int                 // calls that have begun since the last expect
	errs    []error
}

type replica struct {
	name   string
	locks  conch.Locks
	peer   string // the embedded peer, if any
	cancel context.CancelFunc
	done   chan struct{}
	faulty bool // It has been killed or cut off, so its holds may be lost.
}

// call is a call of a partition's function.
type call struct {
	by           *replica
	partition, n int
	ctx          context.Context
}

func newService(t testing.TB, peers, n int, configure ...func(*conch.Config)) *service {
	configure = append(configure, func(c *conch.Config) { c.Voters = []string{"a", "b", "c"} })
	s := &service{TB: t, cluster: conchtest.New(t, peers, configure...), n: n, stopping: 1500 * time.Millisecond, calls: map[*call]bool{}, tokens: map[int]conch.Token{}}
	t.Cleanup(func() {
		for _, r := range s.running {
			r.cancel()
		}
		for _, r := range s.running {
			<-r.done
		}
	})
	return s
}

// withService runs a test in virtual time.
func withService(t *testing.T, peers, n int, test func(*service)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(newService(t, peers, n)) })
}

// client starts a replica that is a client of the given peers.
func (s *service) client(peers string) *replica {
	return s.start(&replica{locks: s.cluster.Client(peers)})
}

// embedded starts a replica in which the given peer is embedded.
func (s *service) embedded(peer string) *replica {
	return s.start(&replica{locks: s.cluster.Peer(peer), peer: peer})
}

func (s *service) start(r *replica) *replica {
	s.started++
	r.name, r.done = fmt.Sprint("r", s.started), make(chan struct{})
	s.running = append(s.running, r)

	ctx, cancel := context.WithCancel(context.Background())
	r.cancel = cancel
	n := s.n
	work := func(ctx context.Context, p int, hold *conch.Hold) error {
		s.work(&call{r, p, n, ctx}, hold.Token())
		return ctx.Err()
	}
	go func() {
		defer close(r.done)
		err := partition.Run(ctx, r.locks, "orders", n, work, partition.WithErrorHandler(s.record))
		s.mu.Lock()
		defer s.mu.Unlock()
		if err != nil && !r.faulty {
			s.Errorf("%s has ended: %v", r.name, err)
		}
	}()
	return r
}

func (s *service) record(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.errs = append(s.errs, err)
}

// reported returns the errors that the replicas have reported.
func (s *service) reported() []error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.errs)
}

func (s *service) work(c *call, token conch.Token) {
	s.mu.Lock()
	for other := range s.calls {
		sameWork := other.partition == c.partition || other.n != c.n
		lost := other.by.faulty && other.ctx.Err() != nil && other.by != c.by
		if sameWork && !lost {
			s.Errorf("%s begins partition %d of %d while %s has %d of %d", c.by.name, c.partition, c.n, other.by.name, other.partition, other.n)
		}
	}
	if token <= s.tokens[c.partition] {
		s.Errorf("partition %d has token %d after %d", c.partition, token, s.tokens[c.partition])
	}
	s.calls[c], s.tokens[c.partition] = true, token
	s.moves++
	s.mu.Unlock()

	<-c.ctx.Done()
	time.Sleep(s.stopping)

	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.calls, c)
}

// stop ends a replica in good order.
func (s *service) stop(r *replica) {
	r.cancel()
	<-r.done
	s.running = slices.DeleteFunc(s.running, func(other *replica) bool { return other == r })
	if r.peer != "" {
		s.cluster.Stop(r.peer)
	} else if err := r.locks.Close(); err != nil {
		s.Errorf("closing %s: %v", r.name, err)
	}
}

// cut separates a replica from the cluster, and returns the function that ends this.
func (s *service) cut(r *replica) (heal func()) {
	s.setFaulty(r, true)
	if r.peer != "" {
		s.cluster.Cut(r.peer)
		return func() { s.cluster.Heal(r.peer) }
	}
	s.cluster.CutClient(r.locks.(*client.Client))
	return func() { s.cluster.HealClient(r.locks.(*client.Client)) }
}

// kill ends a replica, and releases none of its holds.
func (s *service) kill(r *replica) {
	s.setFaulty(r, true)
	if r.peer != "" {
		s.cluster.Crash(r.peer)
	} else {
		s.cut(r)
	}
	r.cancel()
	s.running = slices.DeleteFunc(s.running, func(other *replica) bool { return other == r })
	s.Cleanup(func() { <-r.done })
}

func (s *service) setFaulty(r *replica, faulty bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r.faulty = faulty
}

// shares returns on how many partitions each replica works, and their sum.
func (s *service) shares() (shares map[string]int, sum int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	shares = make(map[string]int)
	for _, r := range s.running {
		shares[r.name] = 0
	}
	for c := range s.calls {
		if c.ctx.Err() == nil {
			shares[c.by.name]++
			sum++
		}
	}
	return shares, sum
}

func (s *service) share(r *replica) int {
	shares, _ := s.shares()
	return shares[r.name]
}

// settled reports whether each partition has an owner, and the shares are even.
func (s *service) settled() bool {
	shares, sum := s.shares()
	sizes := slices.Collect(maps.Values(shares))
	return sum == s.n && slices.Max(sizes) <= slices.Min(sizes)+1
}

// expect lets time pass, and demands that the service has settled. It returns the moves since its last call.
func (s *service) expect(after time.Duration) (moves int) {
	s.Helper()
	time.Sleep(after)
	if !s.settled() {
		shares, _ := s.shares()
		s.Fatalf("the shares of %d partitions are %v; errors: %v", s.n, shares, s.reported())
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range s.running {
		r.faulty = false
	}
	moves, s.moves = s.moves, 0
	return moves
}

// expectMoves is expect with limits for the moves.
func (s *service) expectMoves(what string, after time.Duration, least, most int) {
	s.Helper()
	if moves := s.expect(after); moves < least || moves > most {
		s.Fatalf("%s has moved %d partitions, want %d to %d; errors: %v", what, moves, least, most, s.reported())
	}
}
