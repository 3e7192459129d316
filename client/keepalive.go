package client

import (
	"context"
	"errors"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/clock"
	"github.com/conchlock/conch/internal/local"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

const (
	// nextMin is the least time between two keep-alives. The shortest leases are 100 ms.
	nextMin = 5 * algo.Duration(time.Millisecond)
	// tick is how exact timers have to be.
	tick = time.Millisecond
)

// pause is the longest time between two attempts on which a hold depends.
func (s *session) pause() time.Duration { return max(s.term()/50, 100*time.Millisecond) }

// keepAlive keeps the session alive and brings the leases of its holds up to date. It closes
// the session when that is no longer needed, unless the client is closed first.
func (s *session) keepAlive() {
	c := s.c
	for s.ctx.Err() == nil {
		due, wait := s.next()
		if due < tick {
			s.check(wait)
			continue
		}
		select {
		case <-time.After(max(clock.Timer(due), tick)):
		case <-s.news:
		case <-s.ctx.Done():
		}
	}
	for !s.unused() { // A ticket may still be on its way over the link.
		select {
		case <-s.news:
		case <-c.ctx.Done():
			return
		}
	}
	s.discard()
}

// unused reports whether an ended session is left to its caller to close.
func (s *session) unused() bool {
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	if len(s.holds) > 0 || s.c.ctx.Err() != nil {
		return false
	}
	delete(s.c.sessions, s)
	return true
}

// next returns the time until the next keep-alive, and how long the peer may hold its answer
// back. While a hold has lasted, one keep-alive always waits there for the next renewal.
func (s *session) next() (due, wait time.Duration) {
	s.c.mu.Lock()
	defer s.c.mu.Unlock()
	s.wakes = s.shown.Add(algo.Duration(min(s.ttl/3, s.term()/2)))
	for h := range s.holds {
		switch {
		case h.Cause() != nil && !(h.roaming && h.released): // Release has to learn of a dead peer.
		case h.roaming && s.moves:
			s.wakes, wait = s.shown, min(s.term()/5, s.ttl/8)
		case h.leg.granted():
			s.wakes = min(s.wakes, h.due)
		}
	}
	if len(s.over) > 0 || s.doubted {
		s.wakes, wait = s.shown, 0
	}
	s.wakes = max(s.wakes, s.shown.Add(nextMin))
	return time.Duration(s.wakes.Sub(s.c.clock())), wait
}

// check sends a keep-alive, and returns when the peer has answered or the session has ended.
// If the answer is late, the connection may be dead, so check tries new ones meanwhile.
func (s *session) check(wait time.Duration) {
	ctx, answered := context.WithCancel(s.ctx)
	defer answered()
	var failed atomic.Bool
	rescued := make(chan struct{})
	late := time.AfterFunc(max(s.term()/4, wait+s.pause())+s.spare(), func() {
		defer close(rescued)
		defer answered()
		s.rescue(ctx, &failed)
	})
	if err := s.ping(ctx, wait); err == nil {
		answered()
	} else {
		failed.Store(true)
	}
	if late.Stop() {
		s.rescue(ctx, &failed)
	} else {
		<-rescued
	}
}

// rescue tries new connections to the session until one works or ctx ends, and looks for another
// peer meanwhile. The flag says that the call on the old connection has failed, and is not just late.
func (s *session) rescue(ctx context.Context, failed *atomic.Bool) {
	if !s.standBack(ctx, failed) {
		return
	}
	var work sync.WaitGroup
	defer work.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	work.Go(func() { s.replace(ctx) })
	s.c.persist(ctx, func() bool {
		th := new(throttle)
		if !failed.Load() {
			th.spread = s.spare
		}
		err := s.reconnect(ctx, th)
		// A load balancer may have chosen another peer while the old connection is only slow.
		if failed.Load() || !local.IsTCP(s.link().addr) {
			s.notice(err)
		}
		return err == nil
	})
}

// replace looks for another peer until the session has retired. It gives the session a head
// start, because its waiters have places in the queue.
func (s *session) replace(ctx context.Context) {
	ctx, cancel := during(ctx, s.serving)
	defer cancel()
	if !sleep(ctx, s.pause()) {
		return
	}
	s.c.persist(ctx, func() bool {
		_, err := s.c.other(ctx, s)
		if errors.Is(err, ErrOtherCluster) { // Let the waiters find that out, too.
			s.c.mu.Lock()
			defer s.c.mu.Unlock()
			s.retire()
		}
		return err == nil
	})
}

// ping calls report on the session's own link.
func (s *session) ping(ctx context.Context, wait time.Duration) error {
	err := s.report(ctx, s.link(), wait)
	s.notice(err)
	return err
}

// report sends the pending farewells and a keep-alive.
func (s *session) report(ctx context.Context, l *link, wait time.Duration) error {
	s.c.mu.Lock()
	over := maps.Clone(s.over)
	s.c.mu.Unlock()
	for f := range over {
		if _, err := s.tell(ctx, l, f); err != nil {
			return err
		}
	}
	return s.refresh(ctx, l, wait)
}

// reconnect replaces the link with a new one that reaches the session. Calls that wait on the
// old link fail, and are repeated.
func (s *session) reconnect(ctx context.Context, th *throttle) error {
	dial := func(t target) *link { return s.c.peers.newLink(t, th) }
	l, err := race[*link]{[]target{s.link().target}, s.c.paced(newStagger()), s.c.patience, dial, func(ctx context.Context, l *link) (*link, error) {
		l.wire.Inherit(s.link().wire)
		err := s.report(ctx, l, 0)
		if err != nil {
			l.close()
		}
		return l, err
	}, (*link).close}.run(ctx)
	if err == nil {
		go s.via.Swap(l).close() // Closing a dead connection can block.
	}
	return err
}

// refresh makes one call of KeepAlive, and passes the answer on to the holds.
func (s *session) refresh(ctx context.Context, l *link, wait time.Duration) error {
	c := s.c
	c.mu.Lock()
	asked, listed := c.clock(), s.listed
	known := make(map[*leg]bool, len(s.holds)) // The answer may not know of later ones.
	for h := range s.holds {
		known[h.leg] = h.leg.granted()
	}
	c.mu.Unlock()
	r := &conchv1.KeepAliveRequest{Session: s.id, AskedNs: int64(asked), Listing: listed.GetListing()}
	if wait > 0 {
		r.Wait = durationpb.New(wait)
	}
	answer, err := l.calls.KeepAlive(ctx, r)
	if err != nil {
		return err
	}
	c.peers.identify(answer.GetClusterId())
	leases := expand(answer, listed)
	c.mu.Lock()
	defer c.mu.Unlock()
	if answer.GetListing() == 0 {
		s.listed = nil
	} else if answer.GetRenewal() == nil {
		s.listed = answer
	}
	s.shown, s.doubted = max(s.shown, asked), false
	if ttl := answer.GetPeersTtl().AsDuration(); ttl > 0 {
		s.follow(ttl)
	}
	s.noteGrace(answer.GetGrace().AsDuration())
	if answer.GetStopping() {
		s.retire()
		s.age(0)
	}
	for h := range s.holds {
		switch granted := leases[h.id()]; {
		case !known[h.leg]: // What it says may be about an earlier move, so ask again.
			s.doubted = s.doubted || h.roaming && h.leg.granted()
		case granted != nil:
			h.accept(h.leg, granted)
		default:
			h.lose(answer.GetEnded())
		}
	}
	return nil
}

// leasesOf indexes the leases in an answer, which may be nil.
func leasesOf(answer *conchv1.KeepAliveResponse) map[holdID]*conchv1.Lease {
	leases := make(map[holdID]*conchv1.Lease, len(answer.GetLeases()))
	for _, l := range answer.GetLeases() {
		leases[holdID{l.GetLock(), algo.Token(l.GetToken())}] = l
	}
	return leases
}
