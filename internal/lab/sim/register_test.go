package sim

import (
	"testing"

	"github.com/conchlock/conch/algo"
)

// Of three writes, only the second has succeeded, and a sharer has seen the third.
func TestRegisterAfterFailedWrites(t *testing.T) {
	for _, c := range []struct {
		memo            string
		shares, allowed bool
	}{
		{"", true, false}, {"1", true, false}, {"2", true, true}, {"3", true, true},
		{"1", false, false}, {"2", false, false}, {"3", false, true},
	} {
		r := register{last: 3}
		allows := func(kind algo.OutputKind, memo string, shares bool) bool {
			return r.see(algo.Output{Kind: kind, Memo: &algo.Memo{Text: memo}}, shares, false) == nil
		}
		if !allows(algo.Written, "2", false) || !allows(algo.Shown, "3", true) || allows(algo.Shown, c.memo, c.shares) != c.allowed {
			t.Errorf("%+v is judged wrongly", c)
		}
	}
}
