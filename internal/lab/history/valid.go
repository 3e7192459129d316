package history

import (
	"fmt"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/trace"
)

// valid says what is wrong with an event in itself: a field that its kind
// needs, or a message that cannot be where it is.
func valid(e *trace.Event, hasToken bool) error {
	if err := e.Peer.Check(); err != nil {
		return err
	}
	switch {
	case e.Lock == "" && (e.Kind.HasToken() || e.Kind == trace.Request || e.Kind == trace.Cancel):
		return fmt.Errorf("%s without a lock", e.Kind)
	case e.Kind.HasToken() && !hasToken:
		return fmt.Errorf("%s without a token", e.Kind)
	case e.Hidden && e.Lock == "":
		return fmt.Errorf("a hidden %s without a lock", e.Kind)
	case e.Kind.ChangesReservation() && (e.Owner == "" || e.Lease == 0):
		return fmt.Errorf("%s without an owner or a lease", e.Kind)
	case e.Owner != "" && e.Kind != trace.Admit && !e.Kind.ChangesReservation():
		return fmt.Errorf("%s with an owner", e.Kind)
	case e.Lease != 0 && !e.Kind.HasLease() && !e.Kind.ChangesReservation():
		return fmt.Errorf("%s with a lease", e.Kind)
	case e.Lease == 0 && (e.Kind == trace.Extend || e.Kind == trace.Resume):
		return fmt.Errorf("%s without a lease", e.Kind)
	case e.Lowest != 0 && (e.Kind != trace.Enter || e.Lowest > e.Token):
		return fmt.Errorf("%s with a lowest token", e.Kind)
	case e.Share != (algo.Share{}) && e.Kind != trace.Request && !e.Kind.HasLease():
		return fmt.Errorf("%s with a share", e.Kind)
	case e.Waited != 0 && e.Kind != trace.Request:
		return fmt.Errorf("%s of a caller that has waited", e.Kind)
	case e.Algorithm != "" && e.Kind != trace.Start:
		return fmt.Errorf("%s with an algorithm", e.Kind)
	case e.Other == "" && (e.Kind == trace.LinkUp || e.Kind == trace.LinkDown):
		return fmt.Errorf("%s without the other peer", e.Kind)
	case e.Message == nil && e.Kind.HasMessage():
		return fmt.Errorf("%s without a message", e.Kind)
	case e.Message != nil && !e.Kind.HasMessage():
		return fmt.Errorf("%s with a message", e.Kind)
	}
	if e.Other != "" {
		if err := e.Other.Check(); err != nil {
			return fmt.Errorf("other: %w", err)
		}
	}
	if e.Message != nil {
		return validMessage(e)
	}
	return nil
}

func validMessage(e *trace.Event) error {
	m := e.Message
	if err := m.From.Check(); err != nil {
		return fmt.Errorf("message from: %w", err)
	}
	if err := m.To.Check(); err != nil {
		return fmt.Errorf("message to: %w", err)
	}
	switch {
	case m.Kind == "":
		return fmt.Errorf("a message without a kind")
	case m.ID.From != m.From:
		return fmt.Errorf("message %s is said to be from %s", m.ID, m.From)
	case m.ID.Number == 0:
		return fmt.Errorf("message %s: numbers begin with 1", m.ID)
	case m.From == m.To:
		return fmt.Errorf("message %s goes from %s to itself", m.ID, m.From)
	case e.Kind == trace.Send && m.From != e.Peer:
		return fmt.Errorf("%s sends message %s of %s", e.Peer, m.ID, m.From)
	case e.Kind == trace.Send && m.ID.Incarnation != e.Incarnation:
		return fmt.Errorf("incarnation %d sends message %s", e.Incarnation, m.ID)
	case e.Kind == trace.Send && m.Clock != e.Clock:
		return fmt.Errorf("message %s says clock %d, and is sent at %d", m.ID, m.Clock, e.Clock)
	case e.Kind == trace.Receive && m.To != e.Peer:
		return fmt.Errorf("%s receives message %s, which goes to %s", e.Peer, m.ID, m.To)
	case e.Kind == trace.Receive && m.Clock >= e.Clock:
		return fmt.Errorf("message %s of clock %d is received at %d: a clock goes ahead of what it hears", m.ID, m.Clock, e.Clock)
	case e.Kind == trace.Drop && m.From != e.Peer && m.To != e.Peer:
		return fmt.Errorf("%s drops message %s, which goes from %s to %s", e.Peer, m.ID, m.From, m.To)
	}
	return nil
}
