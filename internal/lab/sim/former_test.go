package sim_test

import (
	"strings"
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/lab/sim"
)

// reckless lets every caller in at once, for one lease. Its token is its clock.
type reckless struct{ greedy }

func (*reckless) Step(in algo.Input, out []algo.Output) []algo.Output {
	if in.Kind != algo.Acquire {
		return out
	}
	return append(out, algo.Output{Kind: algo.Enter, Lock: in.Lock, Token: algo.Token(in.Now), Deadline: in.Now.Add(ttl)})
}

// Programs count as inside until their leases end, whatever happens to their peers.
func TestFormerHolders(t *testing.T) {
	const outlived = "enters while a program believes that it is inside"
	for _, c := range []struct{ name, steps, broken string }{
		{"a crash", "request a; restart a; pass 9s; request b", outlived},
		{"a wipe", "request a 1/2; wipe a; pass 9s; request b", outlived},
		{"the lease ends by the old clock", "request a; wipe a; pass 10s; request b", ""},
		{"two crashes", "request a 1/2; restart a; pass 1s; request a 1/2; restart a; pass 1s; request b 1/2", "3 of 2 parts"},
		{"the old process enters", "wipe a; stray a; pass 1s; request b", outlived},
		{"the old process enters second", "wipe a; request b; pass 1s; stray a", "a enters while b is inside"},
		{"the old process leaves", "request a; wipe a; stray a; pass 1s; request b", ""},
		{"a disk records a crash", "request a; wipe a; restart b; pass 9s; request b", outlived},
		{"nothing shows that the cluster is not new", "request a; wipe a; wipe b; pass 9s; request b", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			s := sim.Scenario{Algorithms: func(string) (sim.NewProcess, error) {
				return func(algo.Setup) algo.Process { return &reckless{} }, nil
			}}
			told, err := s.Play("algorithm reckless\nttl 10s\npeers a b\ncontact all\npass 1m\n" + strings.ReplaceAll(c.steps, ";", "\n"))
			_, reason, broken := strings.Cut(told, "BROKEN: ")
			if err != nil || broken != (c.broken != "") || !strings.Contains(reason, c.broken) {
				t.Errorf("error %v; want the broken rule %q in\n%s", err, c.broken, told)
			}
		})
	}
}
