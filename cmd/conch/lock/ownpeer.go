package lock

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/lock/background"
	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/internal/sys/backoff"
)

// ownPeer is the source of a command with --name, which takes part in the cluster for as long as it lasts.
// The commands on one machine share a peer in the background. Where they cannot, it runs in this process.
type ownPeer struct {
	background runningPeer // It has an address only while that peer can be asked.
	embedded   *conch.Peer // nil unless the peer runs in this process
}

func (p *ownPeer) open(ctx context.Context, limit timeLimit) (conch.Locks, error) {
	cmd := p.background.cmd
	s, err := background.Load(cmd)
	if err != nil {
		return nil, err
	}
	s.Warn(cmd)

	at, err := background.PlaceFor(s)
	if err == nil {
		return p.awaitTurn(ctx, at, limit)
	}

	// Nothing can be shared.
	embedded, err := conch.Join(ctx, s.Peer)
	if err != nil && cmd.Context().Err() != nil {
		return nil, exit.Interrupted(cmd.Context(), errors.New("interrupted"))
	}
	if err != nil {
		return nil, exit.With(exit.NoPeer, s.Explain(err))
	}
	p.embedded = embedded
	return embedded, nil
}

// takenPause is the time between two tries to get a peer's name that another process has.
const takenPause = time.Second

// awaitTurn joins the peer in the background. It waits while another process has the peer's name.
func (p *ownPeer) awaitTurn(ctx context.Context, at *background.Place, limit timeLimit) (conch.Locks, error) {
	for said := false; ; said = true {
		session, err := p.join(ctx, at, limit)
		switch {
		case err == nil:
			return session, nil
		case p.background.cmd.Context().Err() != nil:
			return nil, gaveUp{err}
		case ctx.Err() != nil:
			p.client().Addr = "" // Asking who holds the lock would take even longer.
			return nil, gaveUp{fmt.Errorf("the peer in the background: %w", context.Cause(ctx))}
		case !errors.Is(err, background.ErrNameTaken):
			return nil, exit.With(exit.NoPeer, err)
		case limit.try:
			return nil, gaveUp{err}
		case !said:
			p.background.say(fmt.Sprintf("waiting until the peer's address is free: %v", err))
		}

		due := backoff.Sleep(ctx, takenPause)
		if !due {
			return nil, gaveUp{err}
		}
	}
}

// join attaches to the peer at a place, and begins a session with it.
func (p *ownPeer) join(ctx context.Context, at *background.Place, limit timeLimit) (*sharedSession, error) {
	shared, err := at.Join(ctx, p.background.log())
	if err != nil {
		return nil, err
	}

	p.client().Addr = shared.Addr
	c, err := p.background.dial(ctx, limit.began)
	if err != nil {
		return nil, errors.Join(err, shared.Leave())
	}
	return &sharedSession{c, shared}, nil
}

func (p *ownPeer) client() *settings.Client { return p.background.client() }

func (p *ownPeer) inTheWay(ctx context.Context, lock string, want algo.Share) (way string, busy bool) {
	// The error of an embedded peer already says for whom it waits.
	if p.embedded != nil {
		v, err := p.embedded.Look(ctx, lock)
		return "", err == nil && isBusy(v.Lock(lock))
	}

	if p.client().Addr == "" {
		return "", false
	}
	return p.background.inTheWay(ctx, lock, want)
}

func (p *ownPeer) insideReservation(context.Context, string, algo.Share) bool { return false }

func (p *ownPeer) suggestWholeName(lock string, noJob error) error {
	// An embedded peer has stopped by now.
	if p.client().Addr == "" {
		return noJob
	}
	return p.background.suggestWholeName(lock, noJob)
}

// sharedSession is a session with the peer in the background, which other commands may use, too.
type sharedSession struct {
	*client.Client
	shared *background.Attachment
}

// Close returns when the peer has ended, unless other commands need it.
func (s *sharedSession) Close() error {
	if err := s.Client.Close(); err != nil { // A peer that does not answer will not end soon.
		return errors.Join(err, s.shared.Leave())
	}
	return s.shared.Close()
}

// errPeerEnded is why nobody waits any longer for a lock.
var errPeerEnded = fmt.Errorf("%w any more: the peer in the background has ended", client.ErrNoPeer)
