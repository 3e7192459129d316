package algotest_test

import (
	"os"
	"runtime/debug"
	"slices"
	"testing"

	"github.com/conchlock/conch/algo/algotest"
	"github.com/conchlock/conch/algo/roster"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// TestMain lets the heap grow: explorers keep what they reach, so that looking for
// garbage often costs a fifth of the time and frees little.
func TestMain(m *testing.M) {
	if !longtest.Deep() {
		debug.SetGCPercent(400)
	}
	os.Exit(m.Run())
}

// TestConformance runs the suite over every algorithm. For hours of it:
//
//	CONCH_TESTS=deep go test ./algo/algotest -run Conformance -parallel 1 -timeout 0 -v
func TestConformance(t *testing.T) {
	conform(t, longtest.Pick(algotest.Quick, algotest.Brief, algotest.Deep))
}

// TestThorough does the same for about five minutes, in which the small clusters are explored
// to the end. Run it after a change of an algorithm:
//
//	CONCH_TESTS=deep go test ./algo/algotest -run Thorough/relay -v
func TestThorough(t *testing.T) {
	longtest.SkipUnlessDeep(t)
	conform(t, algotest.Usual)
}

func conform(t *testing.T, effort algotest.Effort) {
	for _, name := range append(roster.Names(), roster.Variants()...) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			effort := effort
			if slices.Contains(roster.Variants(), name) {
				effort = min(effort, algotest.Brief) // the same code in another shape
			}
			process, err := roster.New(name)
			if err != nil {
				t.Fatal(err)
			}
			s := algotest.Suite{Algorithm: name, New: process, Effort: effort}
			if name == "relay" {
				s.TTL, s.Invariant, s.Older = ttl, together, older
			}
			s.Run(t)
		})
	}
}
