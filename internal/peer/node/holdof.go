package node

import (
	"cmp"
	"context"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/rpc/fault"
)

// This file finds a hold by its token, for a caller that is not the holder.

// Evidence says how sure a peer must be that the program of a hold has not left.
type Evidence uint8

const (
	// Present needs an answer of the program.
	Present Evidence = iota
	// Seen waits only for answerTime if the program has used the hold here before. So the program may be
	// frozen, or may have left without being able to say so.
	Seen
)

// answerTime is how long a program gets to say that it has left, before it counts as frozen.
const answerTime = 250 * time.Millisecond

// HoldOf returns the hold of a lock that has a token, if its program uses it at this peer. A caller that
// changes the memo must call AwaitProgram before it reports success.
func (n *Node) HoldOf(ctx context.Context, name string, token algo.Token, need Evidence) (*Hold, error) {
	n.mu.Lock()
	n.endExpired()
	h := n.insider(name, token)
	n.unlock()
	if h != nil && h.Err() != nil {
		return h, nil // Its methods say why it has ended.
	}
	if h != nil && h.AwaitProgram(ctx, need) == nil && h.Err() == nil {
		return h, nil
	}
	return nil, cmp.Or(context.Cause(ctx), fault.Errorf(fault.ErrNotHeld, "nobody holds it with token %d", token))
}

var errLeft = fault.Errorf(fault.ErrSilent, "the hold has ended or moved during the change, which may or may not be stored: try again")

// AwaitProgram waits until the hold's program has shown that it still uses the hold at this peer.
//
// The program may have taken a ticket to another peer, which then has its own copy of the memo. Or the
// voters have resumed the hold after the program had lost it. Only the program can tell (rule 48 of relay),
// because voters forget a move when they crash.
func (h *Hold) AwaitProgram(ctx context.Context, need Evidence) error {
	h.node.mu.Lock()
	c := h.carried
	h.node.mu.Unlock()
	if c == nil {
		return nil
	}
	present := c.program.Present()
	if need == Seen {
		select {
		case <-present:
		case <-ctx.Done():
		case <-time.After(answerTime):
			if c.program.Seen() {
				return nil
			}
		}
	}
	select {
	case <-present:
	case <-h.Context().Done():
	case <-ctx.Done():
	}
	select {
	case <-present:
		return nil
	default:
		return cmp.Or(context.Cause(ctx), errLeft)
	}
}
