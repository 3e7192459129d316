package failover

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/testkit/longtest"
)

var rewrite = flag.Bool("rewrite", false, "record the runs in testdata again")

func TestSimulation(t *testing.T) {
	for seed := range longtest.Rounds[uint64](100, 1000, 4000) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) { simulate(t, seed) })
	}
}

// Other clients replay the recorded runs, so these must be what the machine does today.
func TestRecordedRuns(t *testing.T) {
	for seed := range uint64(20) {
		path, got := fmt.Sprintf("testdata/seed-%02d.jsonl", seed), simulate(t, seed)
		if *rewrite {
			if err := os.WriteFile(path, got, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if want, err := os.ReadFile(path); err != nil || !bytes.Equal(got, want) {
			t.Errorf("%s is out of date (%v): run this test with -rewrite, and change the other clients, too", path, err)
		}
	}
}

// A hold that was lost, and that its holder has not given back yet, causes no keep-alives.
func TestLostHoldIsQuiet(t *testing.T) {
	m := New()
	m.Step(0, Event{Kind: Want})
	m.Step(0, Event{Kind: Addresses, Addrs: []string{"a"}})
	m.Step(0, Event{Kind: Opened, Call: 1, TTL: time.Minute, Term: time.Minute, Serves: true, Moves: true})
	m.Step(0, Event{Kind: Granted, Hold: 1, Until: time.Second})
	if actions, wake := m.Step(0, Event{Kind: Lost, Hold: 1}); len(actions) > 0 || wake != time.Minute/3 {
		t.Errorf("got %+v, and a tick at %s", actions, wake)
	}
}
