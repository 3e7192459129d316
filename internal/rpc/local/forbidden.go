package local

import (
	"errors"
	"fmt"
	"slices"
)

// forbidden is the ErrNoPeer of a user who may not use the machine's peer.
type forbidden struct{ error }

func (f forbidden) Unwrap() error { return f.error }

func errForbidden(addr string) error {
	return forbidden{fmt.Errorf("%w to this user: %s belongs to another user. To use the service conch, join the group conch "+
		"(gpasswd -a USER conch) and log in again; in a systemd unit, set SupplementaryGroups=conch", ErrNoPeer, addr)}
}

// isForbidden reports whether all addresses of a failed search are forbidden.
func isForbidden(err error) bool {
	type joined interface {
		error
		Unwrap() []error
	}
	if all, ok := errors.AsType[joined](err); ok {
		return !slices.ContainsFunc(all.Unwrap(), func(err error) bool { return !isForbidden(err) })
	}
	return errors.As(err, new(forbidden))
}

// Lockout tells a socket that the user may not open from that of a starting peer, which is private for
// a moment. The zero value is ready for use.
type Lockout struct{ refusals int }

// lockoutRefusals is how many attempts in a row must be refused. With a client's pauses between
// them, they take more than half a second.
const lockoutRefusals = 6

// Confirms takes the result of an attempt to connect. It returns true once for each lockout.
func (l *Lockout) Confirms(err error) bool {
	if l.refusals++; !isForbidden(err) {
		l.refusals = 0
	}
	return l.refusals == lockoutRefusals
}
