package service

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/fault"
)

// noSession is the error for a session that is not there.
type noSession struct {
	why string // as a part of the sentence; empty if it is not known
}

func (e *noSession) Error() string { return "no such session: it " + e.fate() + "; open a new one" }

// fate says what became of the session, as a sentence without its subject.
func (e *noSession) fate() string { return "has ended" + e.why + ", and so have its holds" }

func (e *noSession) Unwrap() error { return fault.ErrNoSession }

func (e *noSession) Is(target error) bool { return target == error(errNoSession) }

// silence is a session that has ended since nothing was heard of it for its TTL.
type silence struct {
	id  string
	ttl time.Duration
}

// gone says why there is no session with an id, as far as the peer knows.
func (a *sessions) gone(id string) error {
	if _, peer, _ := strings.Cut(id, "."); peer != a.name && algo.PeerName(peer).Check() == nil {
		return fault.Errorf(fault.ErrOtherPeer, "the session was opened at peer %s, but this connection has reached peer %s", peer, a.name)
	}
	if run, rest, _ := strings.Cut(id, "-"); len(run) == len(a.run) && run != a.run && rest != "" {
		return &noSession{", since the peer was started again"}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	if i := slices.IndexFunc(a.silent, func(s silence) bool { return s.id == id }); i >= 0 {
		return &noSession{fmt.Sprintf(", since nothing was heard of it for %s", a.silent[i].ttl)}
	}
	return errNoSession
}
