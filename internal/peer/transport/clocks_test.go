package transport

import (
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/transport/link"
)

// A peer learns the wall clock of another from its answers.
func TestClocksAreCompared(t *testing.T) {
	identity := link.Identity{Cluster: "one", TTL: time.Minute, Members: []link.Member{{Name: "a", Votes: 1}, {Name: "b", Votes: 1}}}
	start := func(self, other algo.PeerName, addr string) *Transport {
		tr, err := New(Config{Config: link.Config{Self: self, Incarnation: 1, Identity: identity}, Listen: "127.0.0.1:0", Peers: map[algo.PeerName]string{other: addr}})
		if err != nil {
			t.Fatal(err)
		}
		if err := tr.Start(ignoring{}); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = tr.Close() })
		return tr
	}
	b := start("b", "a", "127.0.0.1:1")
	a := start("a", "b", b.Addr().String())
	for poll, end := time.Tick(time.Millisecond), time.Now().Add(time.Minute); ; {
		if ahead, known := a.ClockAhead("b"); known && ahead.Abs() < time.Minute {
			break
		} else if (<-poll).After(end) {
			t.Fatalf("a is %s ahead of b; known: %t", ahead, known)
		}
	}
	if ahead, known := b.ClockAhead("a"); known {
		t.Errorf("b has not reached a, and says that it is %s ahead", ahead)
	}
}

// ignoring is a Handler for peers that never get as far as a link.
type ignoring struct{ nobody }

func (ignoring) Down(algo.PeerName, string, bool) {}
