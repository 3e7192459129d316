package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/peer/node/lockview"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/trace"
)

// Steering of a hold by somebody else than its caller: asking it to give way, and
// ending it. Ending a hold voids its ticket, if it has one. Otherwise it only tells its
// caller, and sees to it that its lease is not renewed for the caller any more: the lock
// goes on when the caller has left, or when the lease has ended.

// Demand is what somebody wants of a holder.
type Demand struct {
	Token  algo.Token // the hold that is meant
	By     string     // who wants it
	Reason string
	// Identity is who By has proven to be to the peer that was asked; empty if to nobody.
	Identity string
	End      bool // the hold is to end; else its caller is asked to give way
	Now      bool // with End: a reservation is removed at once. It is not sent to other peers.
}

// Forced says who has ended a hold, and why.
func (d Demand) Forced() string { return (&forced{d.By, d.Reason}).Error() }

// forced is why a hold has ended that somebody has ended.
type forced struct{ by, reason string }

func (f *forced) Error() string { return fmt.Sprintf("%s forced an unlock: %s", f.by, f.reason) }

// insider returns who is inside a lock here with that token, or nil. n.mu is held.
func (n *Node) insider(name string, token algo.Token) *Hold {
	l := n.locks[name]
	if n.ended || l == nil {
		return nil
	}
	if h := l.find(token); h != nil && !h.Hidden() {
		return h
	}
	return nil
}

// Inside reports whether somebody here is inside a lock with that token.
func (n *Node) Inside(name string, token algo.Token) bool {
	n.mu.Lock()
	defer n.unlock()
	n.endExpired()
	return n.insider(name, token) != nil
}

// Steer tells the holder of a lock what somebody wants, and returns what there is to say of
// it then; nil if nobody here is inside with that token.
func (n *Node) Steer(name string, w Demand) *lockview.HoldState {
	told, _ := n.steer(name, w)
	return told
}

// confirmTime is how long the voters get to confirm a forced end. A peer that has passed the
// demand on waits longer than that.
const confirmTime = 1500 * time.Millisecond

var errUnconfirmed = errors.New("no majority of the voters has confirmed the end, so the hold may go on at another peer: " +
	"try again at a peer that reaches a majority")

// End is Steer for a demand that ends a hold. It fails if the program may still resume the hold.
func (n *Node) End(name string, w Demand) (*lockview.HoldState, error) {
	n.interruptRun(name, w)
	told, over := n.steer(name, w)
	if over == nil {
		return told, nil
	}
	select {
	case <-over:
		return told, nil
	case <-n.done:
	case <-time.After(confirmTime):
	}
	return nil, errUnconfirmed
}

// interruptTime is how long interruptRun may delay a forced end. A peer that has passed the demand on
// waits longer than this and confirmTime together.
const interruptTime = 250 * time.Millisecond

// interruptRun notes in a job's record who ends its run. The holder cannot do that once its hold has ended.
func (n *Node) interruptRun(name string, w Demand) {
	interrupt := func(m *memo.Memo) error {
		if !m.Interrupt(w.Token, w.Forced()) {
			return memo.ErrNotBegun
		}
		return nil
	}
	if known, err := memo.Decode([]byte(n.Views.Look(name).Memo.Text)); err != nil || interrupt(known) != nil {
		return // Other holds end without a wait for the voters.
	}
	ctx, cancel := context.WithTimeout(context.Background(), interruptTime)
	defer cancel()
	if h, err := n.HoldOf(ctx, name, w.Token, Present); err == nil {
		_ = h.Remember(ctx, interrupt) // The run counts as a failure in any case.
	}
}

// steer implements Steer. If it revokes a ticket, it also returns the channel carried.over.
func (n *Node) steer(name string, w Demand) (told *lockview.HoldState, over <-chan struct{}) {
	n.mu.Lock()
	defer n.unlock()
	n.endExpired()
	h := n.insider(name, w.Token)
	if h == nil {
		return nil, nil
	}
	does := "is asked to give way by"
	if w.End {
		does = "is told to leave by"
	}
	n.record(trace.Event{Kind: trace.Note, Lock: name, Token: w.Token, Reason: fmt.Sprintf("%s %s: %s", does, w.By, w.Reason)})
	var cause error
	if w.End {
		cause = fault.Revoked(&forced{w.By, w.Reason})
	}
	h.Ask(w.By, w.Reason, cause)
	if w.End && h.carried != nil {
		over = h.carried.over
		n.step(algo.Input{Kind: algo.Revoke, Lock: name, Token: h.token}, trace.Event{})
	}
	n.views.Notify(name)
	return n.holdState(h), over
}
