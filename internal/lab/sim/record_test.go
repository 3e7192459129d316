package sim

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay"
	"github.com/conchlock/conch/internal/lab/check"
	"github.com/conchlock/conch/internal/lab/history"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// The verdict on runs in which callers share a lock is the one of the simulator, which sees all:
// nothing is broken. Only what faults leave in doubt is unknown.
func TestRecordShares(t *testing.T) {
	longtest.Skip(t)
	verdicts, shared, entries := map[check.Verdict]int{}, 0, 0
	for seed := range uint64(24) {
		run := Timed{Algorithm: "relay", New: relay.New, Seed: seed, Peers: 2 + int(seed%4), Leases: true, Shares: true,
			TTL: algo.Duration(10 * time.Second), Length: algo.Duration(90 * time.Second)}
		if seed%3 > 0 {
			run.Faults = Crashes | Pauses | Delays
		}
		r := check.Run(history.Merge(run.record(t).Sources()...))
		if r.Verdict == check.False || run.Faults == NoFaults && r.Verdict != check.True {
			t.Fatalf("seed %d: %s, %+v", seed, r.Verdict, r.Findings)
		}
		verdicts[r.Verdict]++
		shared += r.Totals.Shared
		entries += r.Totals.Entries
	}
	if verdicts[check.True] < 16 || shared < entries/3 || shared > entries*9/10 {
		t.Errorf("too one-sided to be a test: %v, %d of %d entries share the lock", verdicts, shared, entries)
	}
}

// record plays the first act of a run, lets everybody who waits get in, and records it.
func (t Timed) record(test *testing.T) *Record {
	rng := rand.New(rand.NewPCG(t.Seed, 1))
	p := t.plan(rng)
	n, err := NewNetwork(p.config)
	if err != nil {
		test.Fatal(err)
	}
	d, r := newDriver(n, rng, p.delay, p.load), newRecord(n)
	d.plan, n.seen = &p.faults, r.see
	d.firstAct(t.Length)
	d.plan = &faultPlan{}
	d.stopCallers()
	d.run(n.passed + 20*t.TTL)
	err = n.broken
	if err == nil {
		err = r.stop()
	}
	if err != nil {
		test.Fatalf("seed %d: %v", t.Seed, err)
	}
	return r
}
