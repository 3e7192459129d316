package session

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/rpc/fault"
)

// maxSilent is how many sessions that have timed out are remembered.
const maxSilent = 1 << 8

var errNotFound = &NotFoundError{}

// NotFoundError is the error for a session that does not exist. It wraps fault.ErrNoSession.
type NotFoundError struct {
	why string // It is a part of the sentence, and empty if the reason is not known.
}

func (e *NotFoundError) Error() string { return "no such session: it " + e.Fate() + "; open a new one" }

// Fate says what became of the session, as a sentence without its subject.
func (e *NotFoundError) Fate() string { return "has ended" + e.why + ", and so have its holds" }

func (e *NotFoundError) Unwrap() error { return fault.ErrNoSession }

func (e *NotFoundError) Is(target error) bool { return target == error(errNotFound) }

// silence is a session that has timed out.
type silence struct {
	id  string
	ttl time.Duration
}

// whyNotFound says why there is no session with an id, as far as the peer knows.
func (t *Table) whyNotFound(id string) error {
	if _, peer, _ := strings.Cut(id, "."); peer != t.cfg.Peer && algo.PeerName(peer).Check() == nil {
		return fault.Errorf(fault.ErrOtherPeer, "the session was opened at peer %s, but this connection has reached peer %s", peer, t.cfg.Peer)
	}
	if run, rest, _ := strings.Cut(id, "-"); len(run) == len(t.run) && run != t.run && rest != "" {
		return &NotFoundError{", since the peer was started again"}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if i := slices.IndexFunc(t.silent, func(s silence) bool { return s.id == id }); i >= 0 {
		return &NotFoundError{fmt.Sprintf(", since nothing was heard of it for %s", t.silent[i].ttl)}
	}
	return errNotFound
}
