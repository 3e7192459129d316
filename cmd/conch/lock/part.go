package lock

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/lock/background"
	"github.com/conchlock/conch/internal/sys/backoff"
)

// part is a session with a peer that this job shares with others.
type part struct {
	*client.Client
	shared *background.Attachment
}

// Close returns when the peer has ended, unless other jobs need it.
func (p *part) Close() error {
	if err := p.Client.Close(); err != nil { // A peer that does not answer will not end soon.
		return errors.Join(err, p.shared.Leave())
	}
	return p.shared.Close()
}

// errPeerEnded is why nobody waits any longer for a lock.
var errPeerEnded = fmt.Errorf("%w any more: the peer in the background has ended", client.ErrNoPeer)

// takenPause is how often it is tried whether that is over.
const takenPause = time.Second

// takePart takes part in the cluster, for as long as the job lasts. Where another process has
// the peer's name, it waits for its turn.
func (o *lockOptions) takePart(ctx context.Context, cmd *cobra.Command, name string) (conch.Locks, error) {
	s, err := background.Load(cmd)
	if err != nil {
		return nil, err
	}
	s.Warn(cmd)
	at, err := background.PlaceFor(s)
	if err != nil { // nothing can be shared
		p, err := conch.Join(ctx, s.Peer)
		if err != nil && cmd.Context().Err() != nil {
			return nil, exit.Interrupted(cmd.Context(), errors.New("interrupted"))
		} else if err != nil {
			return nil, exit.With(exit.NoPeer, s.Explain(err))
		}
		o.ownPeer = p
		return p, nil
	}
	for said := false; ; said = true {
		p, err := o.joinJobs(ctx, cmd, at)
		switch {
		case err == nil:
			return p, nil
		case cmd.Context().Err() != nil:
			return nil, o.notAcquired(cmd.Context(), name, err)
		case ctx.Err() != nil:
			o.local.Addr = "" // Asking who holds the lock would take even longer.
			return nil, o.notAcquired(cmd.Context(), name, fmt.Errorf("lock %q: %w: the peer in the background: %w", name, conch.ErrNotAcquired, context.Cause(ctx)))
		case !errors.Is(err, background.ErrNameTaken):
			return nil, exit.With(exit.NoPeer, err)
		case !said && !o.try:
			o.say(fmt.Sprintf("waiting until the peer's address is free: %v", err))
		}
		if o.try || !backoff.Sleep(ctx, takenPause) {
			return nil, o.notAcquired(cmd.Context(), name, fmt.Errorf("lock %q: %w: %w", name, conch.ErrNotAcquired, err))
		}
	}
}

// joinJobs gets a part in the peer at a place, and begins a session with it.
func (o *lockOptions) joinJobs(ctx context.Context, cmd *cobra.Command, at *background.Place) (*part, error) {
	shared, err := at.Join(ctx, o.log())
	if err != nil {
		return nil, err
	}
	o.local.Addr = shared.Addr
	c, err := o.dial(ctx, cmd, min(max(cmp.Or(o.peer.TTL, conch.DefaultTTL), time.Second), time.Hour))
	if err != nil {
		return nil, errors.Join(err, shared.Leave())
	}
	return &part{c, shared}, nil
}
