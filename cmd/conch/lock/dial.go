package lock

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/internal/cmdjob"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/rpc/local"
)

// patience says how a command waits for a peer that is absent. The zero value does not wait.
type patience struct {
	length         time.Duration // counted from the command's start
	announced      bool          // The user would not expect the wait, and is told.
	waitsForAccess bool          // It also waits while the user may not open the socket.

	// orphaned ends when the program that wants the lock may be gone. It may be nil.
	orphaned context.Context
}

// current returns the length, which shrinks to orphanTime when p.orphaned ends.
func (p patience) current() time.Duration {
	if p.orphaned != nil && p.orphaned.Err() != nil {
		return min(p.length, orphanTime)
	}
	return p.length
}

// limit returns a context that ends with errPatienceOver when the command no longer waits for a peer.
func (p patience) limit(ctx context.Context, began time.Time) (context.Context, context.CancelCauseFunc) {
	ctx, stop := context.WithCancelCause(ctx)
	left := func() time.Duration { return time.Until(began.Add(p.current())) }
	timer := time.AfterFunc(left(), func() { stop(errPatienceOver) })
	context.AfterFunc(ctx, func() { timer.Stop() })

	if p.orphaned != nil {
		forget := context.AfterFunc(p.orphaned, func() { timer.Reset(left()) })
		context.AfterFunc(ctx, func() { forget() })
	}
	return ctx, stop
}

// dialer begins a command's session with a peer.
type dialer struct {
	teller
	settings *settings.Client
	label    string
	ttl      time.Duration // 0 for the default
	eager    bool          // as in client.Config
	patience patience
}

// dial begins a session for a command that has started at began. It waits for a peer until its patience or
// ctx ends.
func (d *dialer) dial(ctx context.Context, began time.Time) (*client.Client, error) {
	unused, err := d.settings.Dial() // It checks the flags.
	if err != nil {
		return nil, err
	}
	cfg, err := d.settings.Config(d.settings.Addr)
	if err != nil {
		return nil, err
	}
	cfg.TTL, cfg.MinTTL, cfg.Label, cfg.Eager = d.ttl, lockTTL, d.label, d.eager

	c, failure := dialOnce(ctx, cfg)
	if failure == nil {
		return c, nil
	}

	absent := errors.Is(failure, client.ErrNoPeer) || errors.Is(failure, exit.ErrStopped)
	if ctx.Err() != nil {
		failure = exit.AtPeer(unused, context.Cause(ctx))
	} else if absent && time.Since(began) < d.patience.current() {
		d.announceWait(unused.Addr(), failure)
		c, failure = d.awaitPeer(ctx, began, cfg, failure)
	}

	switch {
	case failure == nil:
		return c, nil
	case errors.As(failure, new(exit.Error)): // The default address has become unusable.
		return nil, failure
	case d.cmd.Context().Err() != nil:
		return nil, exit.Interrupted(d.cmd.Context(), errors.New("interrupted"))
	}
	return nil, exit.NoAnswer(unused, failure)
}

// dialOnce tries each address once. Its error lacks the prefix of package client.
func dialOnce(ctx context.Context, cfg client.Config) (*client.Client, error) {
	c, err := exit.Within(ctx, func(ctx context.Context) (*client.Client, error) { return client.Dial(ctx, cfg) })
	return c, errors.Unwrap(err)
}

// announceWait says that the command waits for a peer, where a user would not expect that.
func (d *dialer) announceWait(addr string, failure error) {
	peerIsFull := errors.Is(failure, fault.ErrNoConnection)
	if d.patience.announced && !peerIsFull {
		d.say(fmt.Sprintf("no peer answers at %s yet; waiting up to %s for one", addr, d.patience.current()))
	}
}

// Why a client stops waiting for a peer.
var (
	errPatienceOver = errors.New("the command has waited long enough")
	errLockedOut    = errors.New("the user may not open the socket")
	errAddrChanged  = errors.New("the default address has changed")
)

// awaitPeer lets a client wait for a peer, after a first failure to connect. If no peer comes, it returns
// the latest failure.
func (d *dialer) awaitPeer(ctx context.Context, began time.Time, cfg client.Config, failure error) (*client.Client, error) {
	waiting, stop := d.patience.limit(ctx, began)
	defer stop(nil)

	c, err := client.Dial(waiting, cmdjob.Patient(cfg, func(latest error, lockedOut bool) {
		failure = latest
		switch {
		case lockedOut && !d.patience.waitsForAccess:
			stop(errLockedOut)
		case lockedOut:
			d.say(fmt.Sprintf("%v. Waiting up to %s for access", latest, d.patience.current()))
		case errors.Is(latest, client.ErrNoPeer) && d.addrChanged(cfg.Addr):
			stop(errAddrChanged)
		}
	}))
	if err == nil {
		return c, nil
	}

	switch why := context.Cause(waiting); {
	case why == nil: // A peer has refused the client, or the address is unusable.
		return nil, errors.Unwrap(err)
	case errors.Is(why, errAddrChanged):
		// A client keeps its address, so the new one needs another client.
		now, err := d.settings.Config(d.settings.Addr)
		if err != nil {
			return nil, err
		}
		cfg.Addr = now.Addr
		return d.awaitPeer(ctx, began, cfg, failure)
	case isSilence(failure):
		// A silent peer gets the same advice, however long the command has waited.
		return nil, exit.ErrStopped
	case errors.Is(why, errPatienceOver):
		// A peer may have started during the client's last pause.
		c, last := dialOnce(ctx, cfg)
		if last == nil || ctx.Err() == nil {
			return c, last
		}
	}
	return nil, failure
}

// isSilence reports whether a peer has neither answered nor refused. The command, the client's search and
// the connection each have a time limit for that.
func isSilence(failure error) bool {
	return errors.Is(failure, exit.ErrStopped) || errors.Is(failure, local.ErrTimedOut) || errors.Is(failure, os.ErrDeadlineExceeded)
}

// addrChanged reports whether the flags no longer lead to addr. The first conch init on a machine changes
// the default address.
func (d *dialer) addrChanged(addr string) bool {
	now, err := d.settings.Config(d.settings.Addr)
	return err != nil || now.Addr != addr
}
