package transport

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/board"
	"github.com/conchlock/conch/internal/peer/transport/wire"
)

// idlePeer is a peer at which no lock is in use.
type idlePeer struct{ board.Local }

func (idlePeer) Look(string) board.Report       { return board.Report{} }
func (idlePeer) Knows(algo.PeerName) bool       { return true }
func (idlePeer) PeersChanged() <-chan struct{}  { return nil }
func (idlePeer) Changed(string) <-chan struct{} { return nil }

// reportCounter is a stream that counts what is sent on it.
type reportCounter struct {
	wire.Views_WatchServer
	reports int
}

func (*reportCounter) Context() context.Context { return context.Background() }

func (s *reportCounter) Send(*wire.Report) error {
	s.reports++
	return nil
}

// A peer that has no room for another watcher still answers a single look.
func TestLookAmongFollowers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		views := &Views{self: "a", cluster: "test"}
		views.Answer(idlePeer{})
		for followers, want := range map[int32]int{maxFollowers: 1, maxFollowers + maxVisitors: 0} {
			views.followers.Store(followers)
			var stream reportCounter
			err := viewsServer{Views: views}.Watch(&wire.WatchRequest{Party: &wire.Party{Cluster: "test", From: "b", To: "a"}}, &stream)
			if err == nil || !strings.Contains(err.Error(), "the limit") || stream.reports != want {
				t.Errorf("beside %d followers: %d reports and %v; want %d and the limit", followers, stream.reports, err, want)
			}
		}
	})
}
