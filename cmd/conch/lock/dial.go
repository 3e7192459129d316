package lock

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/cmdjob"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/rpc/local"
)

// dial begins a session. It waits for a peer until its patience or ctx ends.
func (o *lockOptions) dial(ctx context.Context, cmd *cobra.Command, ttl time.Duration) (*client.Client, error) {
	unused, err := o.local.Dial() // It checks the flags.
	if err != nil {
		return nil, err
	}
	cfg, err := o.local.Config(o.local.Addr)
	if err != nil {
		return nil, err
	}
	cfg.TTL, cfg.MinTTL, cfg.Label = ttl, lockTTL, o.label
	cfg.Eager = o.peer.TTL == 0 || o.peer.Name != "" // It would override a short --ttl.

	c, failure := dialOnce(ctx, cfg)
	if failure == nil {
		return c, nil
	}

	if ctx.Err() != nil {
		failure = exit.AtPeer(unused, context.Cause(ctx))
	} else if o.waitsForPeer(failure) {
		o.announceWait(unused.Addr(), failure)
		c, failure = o.awaitPeer(ctx, cfg, failure)
	}

	switch {
	case failure == nil:
		return c, nil
	case errors.As(failure, new(exit.Error)): // The default address has become unusable.
		return nil, failure
	case cmd.Context().Err() != nil:
		return nil, exit.Interrupted(cmd.Context(), errors.New("interrupted"))
	}
	return nil, exit.NoAnswer(unused, failure)
}

// dialOnce tries each address once. Its error lacks the prefix of package client.
func dialOnce(ctx context.Context, cfg client.Config) (*client.Client, error) {
	c, err := exit.Within(ctx, func(ctx context.Context) (*client.Client, error) { return client.Dial(ctx, cfg) })
	return c, errors.Unwrap(err)
}

// patience returns how long after its start the command still waits for a peer.
func (o *lockOptions) patience() time.Duration {
	switch {
	case o.service:
		return peerStartTime
	case o.wait > 0 || o.try || !o.once.isJob():
		return o.wait
	case o.input != nil && o.input.closed.Err() != nil: // The program may be gone.
		return min(orphanTime, o.reserve.lease)
	}
	return reservation.Patience(o.reserve.lease)
}

// waitsForPeer reports whether the command waits after its first failure to connect.
func (o *lockOptions) waitsForPeer(failure error) bool {
	absent := errors.Is(failure, client.ErrNoPeer) || errors.Is(failure, exit.ErrStopped)
	hasOwnPeer := o.peer.Name != ""
	return absent && !hasOwnPeer && time.Since(o.began) < o.patience()
}

// announceWait says that the command waits for a peer, where a user would not expect that.
func (o *lockOptions) announceWait(addr string, failure error) {
	unexpected := o.service || (o.wait == 0 && show.IsTerminal(o.terminal()))
	peerIsFull := errors.Is(failure, fault.ErrNoConnection)
	if unexpected && !peerIsFull {
		o.say(fmt.Sprintf("no peer answers at %s yet; waiting up to %s for one", addr, o.patience()))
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
func (o *lockOptions) awaitPeer(ctx context.Context, cfg client.Config, failure error) (*client.Client, error) {
	waiting, stop := o.withPatience(ctx)
	defer stop(nil)

	c, err := client.Dial(waiting, cmdjob.Patient(cfg, func(latest error, lockedOut bool) {
		failure = latest
		switch {
		case lockedOut && o.wait == 0 && !o.service: // The patience of a lease is only meant for a restart.
			stop(errLockedOut)
		case lockedOut:
			o.say(fmt.Sprintf("%v. Waiting up to %s for access", latest, o.patience()))
		case errors.Is(latest, client.ErrNoPeer) && o.addrChanged(cfg.Addr):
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
		now, err := o.local.Config(o.local.Addr)
		if err != nil {
			return nil, err
		}
		cfg.Addr = now.Addr
		return o.awaitPeer(ctx, cfg, failure)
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

// withPatience returns a context that ends with errPatienceOver when the command no longer waits for a peer.
func (o *lockOptions) withPatience(ctx context.Context) (context.Context, context.CancelCauseFunc) {
	ctx, stop := context.WithCancelCause(ctx)
	left := func() time.Duration { return time.Until(o.began.Add(o.patience())) }
	timer := time.AfterFunc(left(), func() { stop(errPatienceOver) })
	context.AfterFunc(ctx, func() { timer.Stop() })

	// The patience of conch hold shrinks when its input closes.
	if o.input != nil {
		forget := context.AfterFunc(o.input.closed, func() { timer.Reset(left()) })
		context.AfterFunc(ctx, func() { forget() })
	}
	return ctx, stop
}

// addrChanged reports whether the flags no longer lead to addr. The first conch init on a machine changes
// the default address.
func (o *lockOptions) addrChanged(addr string) bool {
	now, err := o.local.Config(o.local.Addr)
	return err != nil || now.Addr != addr
}
