package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"connectrpc.com/connect/v2"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/local"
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

// shareError is what the peer says, as an error of package conch.
type shareError struct {
	text string
	is   error
}

func (e *shareError) Error() string { return e.text }
func (e *shareError) Unwrap() error { return e.is }

// explainShare names the error of package conch if a lock was refused because of how others
// share it.
func (c *Client) explainShare(lock string, err error) error {
	code, text := local.Answer(err)
	text = strings.TrimPrefix(text, fmt.Sprintf("conch: lock %q: ", lock)) // which the caller adds
	switch code {
	case connect.CodeFailedPrecondition:
		return &shareError{text, conch.ErrLimit}
	case connect.CodeUnimplemented:
		return &shareError{text, conch.ErrNotShared}
	}
	return c.wire.Explain(err)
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
	var answer error
	err := h.call(ctx, func(ctx context.Context) error {
		_, answer = h.s.c.calls.Downgrade(ctx, &conchv1.DowngradeRequest{
			Session: h.s.id, Lock: h.lock, Token: uint64(h.token), Share: shareOf(share), Sequence: h.sequence.Add(1),
		})
		return answer
	})
	switch {
	case err == nil:
		h.s.mu.Lock()
		defer h.s.mu.Unlock()
		h.share = share
	case ctx.Err() != nil: // The call may still arrive, and let others in beside a writer.
		h.End(fmt.Errorf("%w: the peer has not confirmed its downgrade", conch.ErrLost))
		return h.Err()
	case connect.CodeOf(answer) == connect.CodeUnimplemented:
		return &shareError{err.Error(), conch.ErrNotShared}
	}
	return err
}
