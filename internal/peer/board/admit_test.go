package board

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/conchlock/conch/algo"
)

// idle is a peer whose locks never change, and which knows all others until it forgets them.
type idle struct {
	Local
	forgot atomic.Bool
	moved  chan struct{}
}

func (*idle) Look(string) Report              { return Report{} }
func (*idle) Changed(string) <-chan struct{}  { return nil }
func (p *idle) Knows(algo.PeerName) bool      { return !p.forgot.Load() }
func (p *idle) PeersChanged() <-chan struct{} { return p.moved }

func TestWatchOfARemovedPeerEndsWithoutNews(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, ended := &idle{moved: make(chan struct{})}, make(chan error, 1)
		go func() { ended <- FollowFor(t.Context(), p, "b", "x", func(Report) error { return nil }) }()
		synctest.Wait()
		p.forgot.Store(true)
		p.moved <- struct{}{}
		synctest.Wait()
		if len(ended) == 0 || !errors.Is(<-ended, ErrStranger) {
			t.Error("the watch has not ended with a refusal")
		}
	})
}
