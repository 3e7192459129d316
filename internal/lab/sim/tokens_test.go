package sim

import (
	"strings"
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay"
)

// In each run b enters after a has entered with token 5.
func TestJudgesTokens(t *testing.T) {
	whole, one, two := algo.Share{}, algo.Share{Take: 1, Of: 3}, algo.Share{Take: 2, Of: 3}
	for name, x := range map[string]struct {
		a, b     algo.Share
		asksLate bool // b asks after the entry of a
		token    algo.Token
		wrong    bool
	}{
		"sharers that waited together":        {one, two, false, 4, false},
		"a higher token":                      {whole, whole, true, 6, false},
		"the same token":                      {one, one, false, 5, true},
		"a sharer that asks later":            {one, one, true, 4, true},
		"a sharer after a writer":             {whole, one, false, 4, true},
		"a writer after a sharer":             {one, whole, false, 4, true},
		"a writer after a writer":             {whole, whole, false, 4, true},
		"sharers without room for each other": {two, two, false, 4, true},
		"sharers with different limits":       {one, algo.Share{Take: 1, Of: 4}, false, 4, true},
	} {
		n, err := NewNetwork(Config{New: relay.New, Peers: Names(2), TTL: minTTL})
		if err != nil {
			t.Fatal(err)
		}
		ask := func(i int, share algo.Share) {
			in := algo.Input{Kind: algo.Acquire, Share: share}
			n.noteCall(i, 0, &in)
			n.peers[i].expect(&in, n.locks, 0)
		}
		if ask(0, x.a); !x.asksLate {
			ask(1, x.b)
		}
		if err := n.judgeToken(n.peers[0], 0, 5, n.above[0][0]); err != nil {
			t.Fatal(err)
		}
		if x.asksLate {
			ask(1, x.b)
		}
		err = n.judgeToken(n.peers[1], 0, x.token, n.above[1][0])
		if (err != nil) != x.wrong || x.wrong && !strings.HasSuffix(err.Error(), "after token 5") {
			t.Errorf("%s: error %v", name, err)
		}
	}
}
