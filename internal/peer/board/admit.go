package board

import (
	"context"
	"errors"
	"fmt"

	"github.com/conchlock/conch/algo"
)

// ErrStranger means that a caller is not a peer of the cluster, or no longer.
var ErrStranger = errors.New("it is not a member of the cluster")

// Admit returns an error unless another peer may see and change this peer's locks and records. A
// certificate is not enough for that, because it stays valid after its peer was removed.
func Admit(l Local, from algo.PeerName) error {
	if !l.Knows(from) {
		return fmt.Errorf("peer %.63q is refused: %w, as far as the asked peer knows", string(from), ErrStranger)
	}
	return nil
}

// FollowFor is Follow on behalf of another peer. It ends as soon as Admit refuses that peer.
func FollowFor(ctx context.Context, l Local, from algo.PeerName, lock string, tell func(Report) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	stopped := make(chan struct{})
	defer func() { cancel(nil); <-stopped }()
	go func() {
		defer close(stopped)
		for ctx.Err() == nil {
			changed := l.PeersChanged()
			if err := Admit(l, from); err != nil {
				cancel(err)
			}
			select {
			case <-changed:
			case <-ctx.Done():
			}
		}
	}()
	return Follow(ctx, l, lock, func(r Report) error {
		if err := Admit(l, from); err != nil {
			return err
		}
		return tell(r)
	})
}
