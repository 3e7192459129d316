package conch

import (
	"context"
	"errors"

	"github.com/conchlock/conch/view"
)

// Lead makes the caller a candidate for the lead, calls f when it leads, and gives the
// lead up when f has returned. The leader is whoever holds the lock with the given name.
//
// The context of f ends when ctx does or when the lead is lost; f should then return, as
// Lead waits for it. Losing the lead ends nothing else: the caller becomes a candidate
// again, whatever f has returned. Otherwise Lead returns the error of f. If ctx ends while
// somebody else leads, the error is that of Mutex.Lock.
//
// f can use Hold.SetNote to tell others where the leader is; see Peer.Leader.
func (p *Peer) Lead(ctx context.Context, name string, f func(ctx context.Context, hold *Hold) error, options ...Option) error {
	return p.Mutex(name).Lead(ctx, f, options...)
}

// Lead does what Peer.Lead does, for the holder of m.
func (m *Mutex) Lead(ctx context.Context, f func(ctx context.Context, hold *Hold) error, options ...Option) error {
	m = m.With(AsLeader())
	for {
		hold, err := m.Lock(ctx, options...)
		if err != nil {
			return err
		}
		ran, unlocked := hold.do(ctx, f)
		if !errors.Is(unlocked, ErrLost) {
			return errors.Join(ran, unlocked)
		}
	}
}

// AsLeader lists the caller in views as a candidate for the lead, and then as the leader. It
// changes nothing else. Lead does this by itself.
func AsLeader() Option { return func(o *settings) { o.Leads = true } }

// Leader returns who holds the lock with the given name, at any peer, as Look does. The
// error wraps ErrNotHeld if nobody does, and ErrSilent if that is not known because
// peers do not answer.
func (p *Peer) Leader(ctx context.Context, name string) (view.Holder, error) {
	return p.holders().Leader(ctx, name)
}

// WatchLeader calls tell with the leader, and again whenever another one leads, its note
// changes, or its peer falls silent. The Peer of the holder is empty while nobody is known
// to lead; Silent is then set if somebody may lead at a peer that does not answer. WatchLeader
// returns as Watch does.
func (p *Peer) WatchLeader(ctx context.Context, name string, tell func(view.Holder) error) error {
	return p.holders().WatchLeader(ctx, name, tell)
}
