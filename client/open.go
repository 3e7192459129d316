package client

import (
	"cmp"
	"context"
	"slices"

	"connectrpc.com/connect/v2"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/backoff"
	"github.com/conchlock/conch/internal/fault"
	"github.com/conchlock/conch/internal/local"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// search is one attempt to open a session. All callers that need one share it.
type search struct {
	done chan struct{}
	err  error // It stays nil if the caller that ran the search has given up.
}

// live returns the current session, and opens one if there is none.
func (c *Client) live(ctx context.Context) (*session, error) { return c.other(ctx, nil) }

// other is like live, but does not return old. If that is the current session, other opens one
// at another peer and retires old. The error wraps ErrNoPeer if another call may succeed.
func (c *Client) other(ctx context.Context, old *session) (*session, error) {
	for {
		c.mu.Lock()
		current, running := c.session, c.search
		switch {
		case c.ctx.Err() != nil:
			c.mu.Unlock()
			return nil, conch.ErrClosed
		case current != nil && current != old:
			c.mu.Unlock()
			return current, nil
		case running == nil:
			c.search = &search{done: make(chan struct{})}
			c.mu.Unlock()
			s, err := c.find(ctx, current)
			return c.install(ctx, s, err)
		}
		c.mu.Unlock()
		select {
		case <-running.done:
			if running.err != nil {
				return nil, running.err
			}
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// find opens a session at the first peer that answers and does not have old, which may be nil.
func (c *Client) find(ctx context.Context, old *session) (*session, error) {
	ctx, cancel := during(ctx, c.ctx)
	defer cancel()
	targets, err := c.peers.targets(ctx)
	if err != nil {
		return nil, err
	}
	th := new(throttle)
	if old != nil {
		th = &old.seeks // The search is repeated while it finds the same peer.
		if len(targets) == 1 && !local.IsTCP(targets[0].addr) {
			return nil, errSamePeer
		}
		next := slices.Index(targets, old.link().target) + 1
		targets = slices.Concat(targets[next:], targets[:next])
	}
	dial := func(t target) *link { return c.peers.newLink(t, th) }
	return race[*session]{targets, c.paced(newStagger()), c.patience, dial, func(ctx context.Context, l *link) (*session, error) {
		// Behind a load balancer, only the session shows which peer a connection has reached.
		if old != nil && old.serving.Err() == nil {
			if err := old.refresh(ctx, l, 0); connect.CodeOf(err) != connect.CodeNotFound {
				l.close()
				return nil, cmp.Or(l.wire.Explain(err), errSamePeer)
			}
		}
		return c.open(ctx, l, len(targets))
	}, (*session).discard}.run(ctx)
}

var errSamePeer = fault.Errorf(ErrNoPeer, "no other peer answers")

// open opens a session at one of so many targets. It takes over the link.
func (c *Client) open(ctx context.Context, l *link, targets int) (*session, error) {
	r := &conchv1.OpenRequest{Label: c.cfg.Label, Process: local.Process(), Alone: c.cfg.Alone, Punctual: true, Moves: true}
	if c.cfg.TTL != 0 {
		r.Ttl = durationpb.New(c.cfg.TTL)
	}
	answer, err := l.calls.Open(ctx, r)
	if err != nil {
		defer l.close()
		return nil, l.wire.Explain(err)
	}
	l.stage.Store(stageOpened)
	s, roll := newSession(c, l, answer), answer.GetRoll()
	if roll == nil && targets > 1 { // An older peer has to be asked.
		roll, err = l.roll(ctx)
	}
	if roll != nil {
		err = c.peers.admit(ctx, member{l.target, roll}, targets)
	}
	if err != nil {
		s.discard()
		return nil, err
	}
	return s, nil
}

// install ends the search, and makes its session the current one.
func (c *Client) install(ctx context.Context, s *session, err error) (*session, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if ctx.Err() == nil {
		c.search.err = err
	}
	close(c.search.done)
	c.search = nil
	switch {
	case err != nil:
		return nil, err
	case c.ctx.Err() != nil:
		go s.discard()
		return nil, conch.ErrClosed
	case c.session != nil:
		c.session.retire()
	}
	c.session, c.sessions[s] = s, true
	c.work.Go(s.keepAlive)
	c.expiring.Do(func() { c.work.Go(c.watchLeases) })
	return s, nil
}

// paced keeps pauses short while a hold depends on them.
func (c *Client) paced(b backoff.Backoff) backoff.Backoff {
	c.mu.Lock()
	defer c.mu.Unlock()
	b.Max = newBackoff().Max
	for s := range c.sessions {
		if s.has(func(h *hold) bool { return h.Cause() == nil }) {
			b.Max = min(b.Max, s.pause())
		}
	}
	return b
}

// persist calls try until it returns true or ctx ends.
func (c *Client) persist(ctx context.Context, try func() bool) {
	for retry := newBackoff(); !try(); {
		retry = c.paced(retry)
		if retry.Max = max(retry.Max, c.patience(0)); !retry.Wait(ctx) {
			return
		}
	}
}
