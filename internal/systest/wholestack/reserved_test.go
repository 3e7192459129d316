package wholestack

import (
	"context"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/virtual"
)

// This file has the cluster and the faults of the runs with reservations.

const (
	// drift is in parts per million. With that much, clocks differ by more than a removal takes.
	drift     = 50_000
	longLease = 30 * time.Second // No reservation is longer.
)

func TestReservedStack(t *testing.T) {
	playSeeds(t, seeds(longtest.Rounds(1, 15, 100), 221), withReservations, reachedWithReservations())
}

// reservedRun is a run with long leases and detached locks.
type reservedRun struct {
	*operator
	outages   outages
	abandoned []string // locks
	slowest   int64    // The peers' drift is this or this plus drift, and that of the clients is 0.
}

func withReservations(t *testing.T, seed uint64) (*run, func()) {
	r := &run{journal: newJournal(), seed: seed, rng: rand.New(rand.NewPCG(seed, 1)), managed: true, wanted: 3}
	r.holds, r.records, r.tracer = newHolds(r.journal), newRecords(r.journal), newTracer()
	r.names = slices.Sorted(maps.Keys(virtual.Peers(4)))
	r.cluster = conchtest.NewInvited(t, len(r.names), r.observe, r.configureInvited, func(c *conch.Config) { c.Tuning.Drift = drift })
	r.connect()
	s := &reservedRun{operator: newOperator(r), slowest: pick(r.rng, []int64{0, 0, -drift / 2})}
	s.kinds = []faultKind{restarts, restarts, isolations, cuts, clientCuts, oneWayCuts, silences, stalls, fullDisks}
	return r, s.play
}

// play has two outages. Consecutive seeds go through all pairs of their first faults.
func (s *reservedRun) play() {
	ctx, stop := context.WithCancel(context.Background())
	var working sync.WaitGroup
	defer working.Wait()
	defer stop()
	defer s.leave()
	for _, p := range s.programs() {
		working.Go(func() { p.work(ctx) })
	}
	s.setClocks()
	s.wait(3*firstTTL - upTo(s.rng, 3*firstTTL)) // Some outages interrupt the first use.
	faults := []func(voters []string){s.blackOut, s.loseDisk, s.loseRecords, s.fillDisks, s.moveVote}
	n := uint64(len(faults))
	for _, i := range []uint64{s.seed, s.seed + s.seed/n + 1} {
		if s.outage(faults[i%n]); s.failed() {
			return
		}
	}
	stop()
	working.Wait()
	for _, lock := range slices.Concat(busyLocks(), s.abandoned, []string{leasedJob, pipelineLock, keptLease}) {
		p := s.inPeer("heir", pick(s.rng, s.names), nil, 0)
		working.Go(func() { p.inherit(lock) })
	}
}

// outage begins with the given fault, adds random ones, and repairs all of them.
func (s *reservedRun) outage(first func(voters []string)) {
	s.abandon()
	s.setClocks()
	s.outages.toggle()
	first(shuffled(s.rng, s.voters()))
	for range s.rng.IntN(3) {
		s.fault()
		s.wait(upTo(s.rng, 4*firstTTL))
	}
	s.mend()
	s.outages.toggle()
	s.repair()
}

// abandon reserves a lock that nobody uses again before the end of the run.
func (s *reservedRun) abandon() {
	lock := s.freshLock()
	s.abandoned = append(s.abandoned, lock)
	s.inPeer("operator", pick(s.rng, s.names), nil, 0).newPipeline(lock, longLease/4).begin(context.Background(), firstTTL/4)
}

// setClocks lets the clocks of some peers run faster than the others, by as much as the cluster allows.
func (s *reservedRun) setClocks() {
	fast := shuffled(s.rng, s.names)[:1+s.rng.IntN(len(s.names)-1)]
	for _, peer := range s.names {
		s.world.SetDrift(peer, s.slowest)
	}
	for _, peer := range fast {
		s.world.SetDrift(peer, s.slowest+drift+s.slowest*drift/1e6)
	}
	s.count("drift")
	s.logf("* the clocks of %v are fast", fast)
}

// blackOut lets nobody reach a majority, for longer than any plain hold survives.
func (s *reservedRun) blackOut(voters []string) {
	crashes := s.rng.IntN(3) > 0
	for _, voter := range voters {
		if crashes {
			s.crash(voter)
		} else {
			s.logf("* isolate %s", voter)
			s.cluster.Cut(voter)
		}
	}
	s.wait(2*firstTTL + upTo(s.rng, longLease/2))
	s.count("blackout")
}

func (s *reservedRun) crash(peer string) {
	s.logf("* crash %s", peer)
	s.cluster.Crash(peer)
	s.cluster.Stop(peer)
	s.down[peer] = true
}

func (s *reservedRun) loseDisk(voters []string) {
	if s.eraseDisk(voters[0]); s.rng.IntN(2) == 0 {
		s.finishJoin()
	}
}

// loseRecords leaves a majority in which one voter has missed the latest writes, and the other has lost them.
func (s *reservedRun) loseRecords(voters []string) {
	stale, blank, informed := voters[0], voters[1], voters[2]
	s.logf("* isolate %s", stale)
	s.cluster.Cut(stale)
	s.wait(replaceAfter - time.Second)
	s.crash(informed)
	s.crash(blank)
	s.count("lost records")
	s.logf("* drop the records of %s, and connect %s", blank, stale)
	s.world.DropRecords(blank)
	s.start(blank)
	s.cluster.Heal()
	s.wait(2 * firstTTL)
}

// fillDisks lets only one voter store the writes, so that none is confirmed.
func (s *reservedRun) fillDisks(voters []string) {
	s.logf("* fill the disks of %v", voters[1:])
	for _, voter := range voters[1:] {
		s.world.SetFull(voter, true)
	}
	s.wait(2*firstTTL + upTo(s.rng, longLease/2))
	s.count("full disks")
}

func (s *reservedRun) moveVote(voters []string) {
	if i := slices.IndexFunc(s.names, func(peer string) bool { return !slices.Contains(voters, peer) }); i >= 0 {
		s.beginChange(voters[0], s.drawChange(s.names[i]))
	}
}

// outlastedFaults returns the faults that both kinds of reservation must be seen to outlast.
func outlastedFaults() []string {
	return []string{"blackout", "wipe", "lost records", "full disks", "change", "drift"}
}

// countOutlasted counts the faults that have occurred since the journal had the given totals.
func (j *journal) countOutlasted(kind string, before map[string]int) {
	now := j.totals()
	for _, fault := range outlastedFaults() {
		if now[fault] > before[fault] {
			j.count(kind + " outlasts " + fault)
		}
	}
}

// outages records when anything was broken.
type outages struct {
	mu    sync.Mutex
	edges []time.Time // beginnings and ends, in turn
}

// toggle begins or ends an outage.
func (o *outages) toggle() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.edges = append(o.edges, time.Now())
}

// inLast returns for how much of the last d anything was broken.
func (o *outages) inLast(d time.Duration) (sum time.Duration) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for i, edge := range o.edges {
		if ago := min(d, time.Since(edge)); i%2 == 0 {
			sum += ago
		} else {
			sum -= ago
		}
	}
	return sum
}
