package sim

import (
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/conchlock/conch/algo/relay"
)

func relayScenario() *Scenario {
	return &Scenario{Algorithms: func(string) (NewProcess, error) { return relay.New, nil }}
}

// A printed failure can be reproduced only if its scenario has all the settings of the run.
func TestPrintedScenarioHasSettingsOfTimedRun(t *testing.T) {
	draws := map[string]func(Timed) Timed{
		"Swarm": Timed.Swarm, "Racing": Timed.Racing, "Moving": Timed.Moving,
		"Reconfiguring": Timed.Reconfiguring, "Combined": Timed.Combined,
	}
	for name, draw := range draws {
		for seed := range uint64(100) {
			want := draw(everythingAllowed(seed)).plan(rand.New(rand.NewPCG(seed, 1))).config
			settings, _, _ := strings.Cut((&Failure{Config: want}).Scenario(), "----")
			s := relayScenario()
			if _, err := s.Play(settings); err != nil {
				t.Fatalf("%s, seed %d: %v\n%s", name, seed, err, settings)
			}
			got := s.config
			got.New, want.New = nil, nil // Functions cannot be compared.
			got.Tick = want.Tick         // A printed step always says how much time passes.
			if !reflect.DeepEqual(got, want) {
				t.Fatalf("%s, seed %d: the scenario has\n%+v\nbut the run had\n%+v", name, seed, got, want)
			}
		}
	}
}

func TestPrintedLoadSharesTheLock(t *testing.T) {
	run := everythingAllowed(1)
	run.Peers, run.Open = 3, false
	run.Delay = Span{run.TTL / 40, run.TTL / 20}
	run.Load = Load{Hot: 100, Work: Span{run.TTL / 4, run.TTL / 2}}
	plan := run.plan(rand.New(rand.NewPCG(run.Seed, 1)))
	text := (&Failure{Config: plan.config, Calm: run.calm(plan), Settle: true}).Scenario()

	settings, rest, _ := strings.Cut(text, "----\n")
	load, want, _ := strings.Cut(rest, "----\n")
	got, err := relayScenario().Play(settings + load)
	if err != nil || got != want || !strings.Contains(got, "entries") {
		t.Errorf("got %q, %v; want %q from\n%s", got, err, want, text)
	}
}

func TestScenarioRefusesBadParts(t *testing.T) {
	for _, word := range []string{"0", "1", "-2", "many", "1/2", "99999999999"} {
		if _, err := relayScenario().Exec("parts " + word); err == nil || !strings.HasPrefix(err.Error(), "parts: ") {
			t.Errorf("parts %s: got %v, want an error about the number", word, err)
		}
	}
}
