package sim_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/roster"
	"github.com/conchlock/conch/internal/lab/sim"
)

// spy records the kinds of inputs that a process gets.
type spy struct {
	algo.Process
	got map[algo.InputKind]bool
}

func (s spy) Step(in algo.Input, out []algo.Output) []algo.Output {
	s.got[in.Kind] = true
	return s.Process.Step(in, out)
}

func (s spy) Clone() algo.Process { return spy{s.Process.Clone(), s.got} }

// Random runs and the explorer let callers join a request and leave it again.
func TestCallersJoin(t *testing.T) {
	relay, _ := mustProcess(t, "relay")
	got := make(map[algo.InputKind]bool)
	create := func(s algo.Setup) algo.Process { return spy{relay(s), got} }

	config := sim.Config{New: create, Peers: sim.Names(2), Locks: []string{"x", "x+"}, Parts: 2, TTL: ttl, Tick: ttl}
	r := sim.Explorer{Config: config, Requests: 1, Askers: 1, Cancels: 1, Met: true, MaxStates: 50}.Run()
	if r.Failure != nil || !got[algo.Join] || !got[algo.Disband] {
		t.Errorf("explorer: failure %v, inputs %v", r.Failure, got)
	}

	clear(got)
	for seed := uint64(0); !got[algo.Join] || !got[algo.Disband]; seed++ {
		if f := (sim.Random{New: create, Seed: seed, TTL: ttl, Shares: true}).Run(); f != nil || seed == 20 {
			t.Fatalf("seed %d: failure %v, inputs %v", seed, f, got)
		}
	}
}

// Random runs let several callers join in one step, and a scenario can repeat that step.
func TestCallersJoinTogether(t *testing.T) {
	relay, _ := mustProcess(t, "relay")
	together := false
	create := func(s algo.Setup) algo.Process { return joinSpy{relay(s), &together} }
	for seed := uint64(0); !together; seed++ {
		if f := (sim.Random{New: create, Seed: seed, TTL: ttl, Shares: true}).Run(); f != nil || seed == 50 {
			t.Fatalf("seed %d: failure %v", seed, f)
		}
	}

	const start = "algorithm relay\nttl 10s\nlocks x x+ x++\npeers a b\nrequest b x\nrun\n"
	s := sim.Scenario{Algorithms: roster.New}
	told, err := s.Play(start + "request a x 1/3\nrequest a x+,x++ 1/3\nrun\nrelease b x\nrun")
	if err != nil || !strings.Contains(told, "wants 1/3 of the section of x+,x++") || !strings.Contains(told, "enters x++") {
		t.Errorf("error %v after:\n%s", err, told)
	}
	for _, line := range []string{"request a x+,x++ 1/3", "request a x 1/3\nrequest a x++,x+ 1/3", "request a x 1/3\ncancel a x,x+"} {
		s := sim.Scenario{Algorithms: roster.New}
		if _, err := s.Play(start + line); err == nil {
			t.Errorf("%q is possible", line)
		}
	}
}

// joinSpy records whether a process gets a Join for several callers.
type joinSpy struct {
	algo.Process
	together *bool
}

func (s joinSpy) Step(in algo.Input, out []algo.Output) []algo.Output {
	if in.Kind == algo.Join && in.Others > 0 {
		*s.together = true
	}
	return s.Process.Step(in, out)
}

func (s joinSpy) Clone() algo.Process { return joinSpy{s.Process.Clone(), s.together} }

// The invariant sees a message for as long as it may arrive, even if its sender has died.
func TestInvariantSeesMessages(t *testing.T) {
	var seen []algo.InFlight
	s := sim.Scenario{Algorithms: roster.New, Invariant: func(_ []algo.Seen, messages []algo.InFlight) error {
		seen = slices.Clone(messages)
		return nil
	}}
	if _, err := s.Play("algorithm relay\nttl 10s\npeers a b\nrestart b\nrun\nrequest a\ncancel a\nrestart a"); err != nil || len(seen) != 1 {
		t.Fatalf("error %v, in flight %v; want one message", err, seen)
	}
	want := algo.InFlight{From: 0, To: 1, FromIncarnation: 1, ToIncarnation: 2, Lock: "lock", Message: seen[0].Message}
	if seen[0] != want || want.Message.Kind() != "cancel" {
		t.Errorf("in flight: %+v, want a CANCEL as in %+v", seen[0], want)
	}
	if _, err := s.Play("restart b"); err != nil || len(seen) != 0 {
		t.Errorf("error %v, in flight %v; want nothing after the receiver has died", err, seen)
	}
}

func TestSlowClockNeverGoesBack(t *testing.T) {
	var readings []algo.Instant
	s := sim.Scenario{Algorithms: roster.New, Invariant: func(peers []algo.Seen, _ []algo.InFlight) error {
		readings = append(readings, peers[0].Now)
		return nil
	}}
	_, err := s.Play("algorithm relay\nttl 10s\ndrift 20000\nrates -10000\npeers a\npass 999ns\npass 1ns")
	if err != nil || len(readings) != 2 || !slices.IsSorted(readings) {
		t.Errorf("error %v, readings %v; want two in order", err, readings)
	}
}

func TestProgramLinesRefused(t *testing.T) {
	for line, want := range map[string]string{
		"program":                 "write a number",
		"program 256 unlock":      "write a number",
		"program 1 dance":         "write a number",
		"program 1 move":          "write a number",
		"program 1 unlock a":      "write a number",
		"program 1 move z":        "no such peer",
		"program 2 unlock":        "no such program",
		"program 2 issue b":       "a holder at that peer",
		"program 1 move b":        "no ticket yet",
		"program 1 arrive a":      "nothing is on its way",
		"program 1 revoke b":      "does not carry",
		"program 1 downgrade 2/2": "it takes a share",
	} {
		s := sim.Scenario{Algorithms: roster.New}
		_, err := s.Play("algorithm relay\nttl 10s\npeers a b\nrequest a\nrun\nprogram 1 issue a\n" + line)
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", line, err, want)
		}
	}
}
