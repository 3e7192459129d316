package voters

import (
	"strings"
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/access/certs"
)

func TestRightsWarnings(t *testing.T) {
	key := certs.NewKey().Public()
	limited, unlimited := algo.Client{Key: certs.PinOf(key, "locks=x&may=see")}, algo.Client{Key: certs.PinOf(key, "")}
	const older = 99 // stands for a member of an older release
	for _, tt := range []struct {
		digests []uint64 // of a, b, c and so on
		client  algo.Client
		want    []string
	}{
		{[]uint64{NoRules, NoRules, 0}, limited, nil},
		{[]uint64{7, 7, 0, older}, unlimited, nil},
		{[]uint64{7, NoRules, 7}, unlimited, []string{"rules on a and c, but none on b,"}},
		{[]uint64{7, 8, 7}, unlimited, []string{"2 different sets of rules (a and c; b)"}},
		{[]uint64{7, 8, 1, 1, 1, 1, 1, 1}, unlimited, []string{"none on c, d, e, f and 2 others", "(a; b)"}},
		{[]uint64{NoRules, older}, limited, []string{"do not work on b:"}},
	} {
		s := &Survey{Self: "a", Peers: make(map[algo.PeerName]Peer)}
		s.Clients = []algo.Client{tt.client}
		for i, digest := range tt.digests {
			name := algo.PeerName(rune('a' + i))
			s.Members, s.Peers[name] = append(s.Members, algo.Member{Name: name}), Peer{Up: true, Rules: digest}
			if digest == older {
				s.Peers[name] = Peer{Up: true, Older: true}
			}
		}
		got := texts(s.rightsWarnings())
		if len(got) != len(tt.want) {
			t.Errorf("%v: %q; want %q", tt.digests, got, tt.want)
			continue
		}
		for i, want := range tt.want {
			if !strings.Contains(got[i], want) {
				t.Errorf("%v: %s; want %s", tt.digests, got[i], want)
			}
		}
	}
}
