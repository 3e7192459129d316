package sim_test

import (
	"testing"

	"github.com/conchlock/conch/internal/lab/sim"
)

// In this run of conch sim, the token leaves a sharer 50 ms after the voter c has recovered from a
// lost disk, and before that news arrives. The sharer cannot tell the memo, as rule 39 allows.
func TestLateNewsOfRecoveryIsExcused(t *testing.T) {
	create, leases := mustProcess(t, "relay")
	r := sim.Timed{
		Algorithm: "relay", New: create, Seed: 153789020, Peers: 5, Leases: leases,
		TTL: ttl / 2, Length: 25 * ttl, Faults: sim.AllFaults, Memos: true, Shares: true,
	}
	if _, f := r.Run(); f != nil {
		t.Fatal(f.Reason)
	}
}
