package local

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"testing"
)

func TestLockout(t *testing.T) {
	denied := (&Wire{addr: "unix:/a.sock"}).Explain(os.ErrPermission)
	often := func(errs ...error) []error { return slices.Repeat(errs, 20) }
	for name, c := range map[string]struct {
		attempts []error
		want     int
	}{
		"forbidden":            {often(fmt.Errorf("client: %w", errors.Join(denied))), 1},
		"a peer starts":        {often(ErrNoPeer, denied, denied), 0},
		"another peer is down": {often(errors.Join(denied, ErrNoPeer)), 0},
		"a firewall":           {often((&Wire{addr: "localhost:1"}).Explain(os.ErrPermission)), 0},
	} {
		var lockout Lockout
		got := 0
		for _, err := range c.attempts {
			if lockout.Confirms(err) {
				got++
			}
		}
		if got != c.want || !errors.Is(c.attempts[0], ErrNoPeer) {
			t.Errorf("%s: %d lockouts after %v, want %d", name, got, c.attempts[0], c.want)
		}
	}
}
