package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// RWMutex returns the lock with the given name, for readers and writers. See
// conch.Peer.RWMutex.
func (c *Client) RWMutex(name string) *conch.RWMutex {
	return c.locks().RWMutex(name)
}

// Semaphore returns the semaphore with the given name, which has room for n. See
// conch.Peer.Semaphore.
func (c *Client) Semaphore(name string, n int) *conch.Semaphore {
	return c.locks().Semaphore(name, n)
}

// shareOf returns the message that asks for a share; nil asks for the whole lock.
func shareOf(s algo.Share) *conchv1.Share {
	switch {
	case s == algo.Share{}:
		return nil
	case s.Of == algo.Many:
		return &conchv1.Share{Take: s.Take}
	}
	return &conchv1.Share{Take: s.Take, Of: s.Of}
}

// Lowest implements locker.Hold.
func (h *hold) Lowest() algo.Token { return cmp.Or(h.low, h.token) }

// Share implements locker.Hold.
func (h *hold) Share() algo.Share {
	h.s.mu.Lock()
	defer h.s.mu.Unlock()
	return h.share
}

// Downgrade implements locker.Hold.
func (h *hold) Downgrade(share algo.Share) error {
	if !h.Share().Whole() && h.Err() == nil {
		return errors.New("it shares the lock already")
	}
	ctx, cancel := context.WithTimeout(context.Background(), h.s.ttl)
	defer cancel()
	err := h.call(ctx, conch.ErrNotShared, func(ctx context.Context) error {
		_, err := h.s.c.calls.Downgrade(ctx, &conchv1.DowngradeRequest{
			Session: h.s.id, Lock: h.lock, Token: uint64(h.token), Share: shareOf(share), Sequence: h.sequence.Add(1),
		})
		return err
	})
	switch {
	case err == nil:
		h.s.mu.Lock()
		defer h.s.mu.Unlock()
		h.share = share
	case ctx.Err() != nil: // The call may still arrive, and let others in beside a writer.
		h.End(fmt.Errorf("%w: the peer has not confirmed its downgrade", conch.ErrLost))
		return h.Err()
	}
	return err
}
