package sim

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay"
)

func everythingAllowed(seed uint64) Timed {
	return Timed{
		Algorithm: "relay", New: relay.New, Seed: seed, TTL: algo.Duration(12 * time.Second),
		Leases: true, Open: true, Memos: true, Shares: true, Faults: AllFaults,
	}
}

func TestEveryDrawLetsLinksSleep(t *testing.T) {
	for name, draw := range map[string]func(Timed) Timed{"Swarm": Timed.Swarm, "Moving": Timed.Moving, "Combined": Timed.Combined} {
		drawn := make(map[Linking]bool)
		for seed := range uint64(300) {
			drawn[draw(everythingAllowed(seed)).plan(rand.New(rand.NewPCG(seed, 1))).config.Linking] = true
		}
		if len(drawn) != len(linkingNames) {
			t.Errorf("%s links peers without a vote only in these ways: %v", name, drawn)
		}
	}
}

func TestCombinedMixesFeatures(t *testing.T) {
	missing := map[string]func(Timed, Config) bool{
		"changes of voters with sleeping links": func(_ Timed, c Config) bool { return c.Managed && c.Linking == OnDemand },
		"judged tries with notes":               func(_ Timed, c Config) bool { return c.Tries && c.Memos },
		"moves with changes of voters":          func(r Timed, c Config) bool { return r.moving && c.Managed },
		"tickets with the starvation check":     func(r Timed, _ Config) bool { return r.tickets && !r.unloaded },
	}
	for seed := range uint64(15) { // as many as the quick suite plays
		r := everythingAllowed(seed).Combined()
		for name, has := range missing {
			if has(r, r.plan(rand.New(rand.NewPCG(seed, 1))).config) {
				delete(missing, name)
			}
		}
	}
	for name := range missing {
		t.Errorf("no run has %s", name)
	}
}
