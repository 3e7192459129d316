package ask

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/peer"
)

// part is a session with a peer that this job shares with others.
type part struct {
	*client.Client
	shared *peer.Part
}

// Close returns when the peer has ended, unless other jobs need it.
func (p *part) Close() error { return errors.Join(p.Client.Close(), p.shared.Close()) }

// errPeerEnded is why nobody waits any longer for a lock.
var errPeerEnded = fmt.Errorf("%w any more: the peer in the background has ended", client.ErrNoPeer)

// takenPause is how often it is tried whether that is over.
const takenPause = time.Second

// takePart takes part in the cluster, for as long as the job lasts. Where another process has
// the peer's name, it waits for its turn.
func (o *lockOptions) takePart(cmd *cobra.Command, name string) (conch.Locks, error) {
	if err := o.peer.VerifyCluster(cmd); err != nil {
		return nil, err
	}
	place, err := o.peer.Place(cmd)
	if err != nil { // nothing can be shared
		p, err := o.peer.Join(cmd.Context())
		if err != nil && cmd.Context().Err() != nil {
			return nil, exit.Interrupted(cmd.Context(), errors.New("interrupted"))
		} else if err != nil {
			return nil, exit.With(exit.NoPeer, err)
		}
		return p, nil
	}
	for began, said := time.Now(), false; ; said = true {
		p, err := o.joinJobs(cmd, place)
		left := o.wait - time.Since(began)
		switch {
		case err == nil:
			if said && o.wait > 0 {
				o.wait = max(left, time.Millisecond)
			}
			return p, nil
		case cmd.Context().Err() != nil:
			return nil, o.notAcquired(cmd.Context(), name, err)
		case !errors.Is(err, peer.ErrNameTaken):
			return nil, exit.With(exit.NoPeer, err)
		case o.try || o.wait > 0 && left <= 0:
			return nil, o.notAcquired(cmd.Context(), name, fmt.Errorf("lock %q: %w: %w", name, conch.ErrNotAcquired, err))
		case !said:
			o.say(fmt.Sprintf("waiting for the name of the peer: %v", err))
		}
		select {
		case <-time.After(takenPause):
		case <-cmd.Context().Done():
		}
	}
}

// joinJobs gets a part in the peer at a place, and begins a session with it.
func (o *lockOptions) joinJobs(cmd *cobra.Command, place *peer.Place) (*part, error) {
	shared, err := place.Join(cmd.Context(), cmd.ErrOrStderr())
	if err != nil {
		return nil, err
	}
	o.local.addr = shared.Addr
	c, err := o.dial(cmd.Context(), min(max(cmp.Or(o.peer.TTL, conch.DefaultTTL), time.Second), time.Hour))
	if err != nil {
		return nil, errors.Join(err, shared.Leave())
	}
	return &part{c, shared}, nil
}
