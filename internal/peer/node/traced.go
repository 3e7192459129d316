package node

import (
	"cmp"
	"encoding/hex"
	"strings"

	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/trace"
)

// This file has what traces and logs say about reservations.

// tag stands for an owner in a trace.
func tag(owner reservation.Hash) string { return hex.EncodeToString(owner[:8]) }

// recordAdmission records that a hidden hold is given to its caller. n.mu is held.
func (h *Hold) recordAdmission() {
	e := trace.Event{Kind: trace.Admit, Lock: h.name, Token: h.token}
	if h.claimed != nil {
		e.Owner = tag(reservation.HashOf(h.claimed.Owner))
	}
	if !h.node.ended && h.inside() {
		h.node.record(e)
	}
}

// recordChange records a change once its first write is confirmed. A removal is always recorded before
// the write that can let others in, even if that write is its only one.
func (h *Hold) recordChange(c reservation.Change, written *reservation.Reservation) {
	n := h.node
	if n.cfg.Recorder == nil || !c.Selects(written) {
		return
	}
	e := trace.Event{Lock: h.name, Token: h.token, Owner: tag(written.Owner), Lease: written.Length, Reason: cmp.Or(c.Ended, written.Label)}
	switch {
	case c.Action == reservation.Begin:
		e.Kind = trace.Reserve
	case c.Action == reservation.Renew:
		e.Kind = trace.Renew
	case c.Action == reservation.Close:
		e.Kind = trace.Close
	case c.Nonce != 0:
		e.Kind = trace.Expire
	default:
		e.Kind = trace.Remove
	}
	n.mu.Lock()
	defer n.unlock()
	if !n.ended {
		n.record(e)
	}
}

// logRemoval tells an operator why a reserved lock has become free. These are warnings, because a member
// logs nothing below that by default. The audit log reports a forced removal. A write that has failed may
// still free the lock, so it gets a line of its own.
func (h *Hold) logRemoval(c reservation.Change, r *reservation.Reservation, failure error) {
	warn := func(text string, attrs ...any) {
		h.node.cfg.Logger.Warn(text, append([]any{"lock", h.name, "token", uint64(r.Token), "holder", r.Label}, attrs...)...)
	}
	switch {
	case failure != nil:
		warn("the removal of a reservation is not confirmed", "by", cmp.Or(c.By, h.about.Label), "expired", c.Nonce != 0, "error", failure)
	case c.Nonce != 0:
		warn("a reservation has expired", "length", r.Length)
	case c.Ended != "", strings.HasPrefix(c.Owner, reservation.LeasePrefix):
	case h.claim().Visits():
		warn("a reservation was released", "by", h.about.Label, "identity", h.claim().Client)
	default:
		warn("a reservation was released during a step", "by", c.By)
	}
}

// tone marks the events of lines as hidden, and the messages that visits and polls cause as quiet. n.mu is held.
func (n *Node) tone(e *trace.Event) {
	switch {
	case reservation.IsLine(e.Lock):
		e.Hidden = true
	case !n.agreement.Reserves():
	case e.Message != nil, e.Kind == trace.Note && e.Token == 0:
		visitedHere := n.visited[e.Lock] && (!n.agreement.Votes(n.self) || n.locks[e.Lock] != nil)
		_, _, reserved := n.cfg.Gate.Timer(e.Lock)
		e.Quiet = visitedHere || reserved
	case e.Hidden:
		if n.visited == nil || len(n.visited) >= maxVisited {
			n.visited = make(map[string]bool)
		}
		n.visited[e.Lock] = true
	case e.Kind == trace.Request, e.Kind == trace.Enter, e.Kind == trace.Admit:
		delete(n.visited, e.Lock)
	}
}

// maxVisited bounds Node.visited.
const maxVisited = 1 << 14
