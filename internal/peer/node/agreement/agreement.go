package agreement

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
)

// Agreement is a State for callers outside a turn. Its methods are safe for concurrent use.
type Agreement struct{ s *State }

// Public returns the Agreement of a State.
func (s *State) Public() Agreement { return Agreement{s} }

// Voters returns the voters in force, sorted, and their version. The list must not be changed.
func (a Agreement) Voters() (voters []algo.PeerName, version uint64) {
	a.s.env.Turn.Lock()
	defer a.s.env.Turn.Unlock()
	return a.s.voters, a.s.config.Version
}

// IsMember reports whether the configuration names a peer.
func (a Agreement) IsMember(name algo.PeerName) bool {
	a.s.env.Turn.Lock()
	defer a.s.env.Turn.Unlock()
	return a.s.IsMember(name)
}

// ClusterID returns the Cluster of the configuration in force. It takes no turn.
func (a Agreement) ClusterID() uint64 { return a.s.cluster.Load() }

// Reserves reports whether the configuration in force allows reservations. It takes no turn.
func (a Agreement) Reserves() bool { return a.s.Reserves() }

// Learn is told of a valid configuration of this cluster, and adopts it if it is newer.
func (a Agreement) Learn(c algo.Configuration) {
	s := a.s
	s.env.Turn.Lock()
	defer s.env.Turn.Unlock()
	if c.Version > s.config.Version && s.node.Err() == nil {
		s.node.Agree(membership.Input{Kind: membership.Learn, Configuration: c})
	}
}

// Propose asks the voters to make a change the successor of its base version, and returns the
// result when it is in force here. It waits until the voters are ready for that. One call runs at a time.
//
// Its errors wrap membership.ErrRefused, ErrSuperseded or ErrUndecided. If ctx or the node has
// ended, they also wrap the cause.
func (a Agreement) Propose(ctx context.Context, change membership.Change) (algo.Configuration, error) {
	s := a.s
	select {
	case s.proposer <- struct{}{}:
		defer func() { <-s.proposer }()
	case <-ctx.Done():
		return algo.Configuration{}, fmt.Errorf("%w: another change is under way: %w", membership.ErrRefused, context.Cause(ctx))
	}

	if err := a.beginProposal(ctx, change); err != nil {
		return algo.Configuration{}, fmt.Errorf("%w: %w", membership.ErrRefused, err)
	}

	select {
	case o := <-s.outcome:
		return o.Configuration, o.Err
	case <-ctx.Done():
	case <-s.env.Done:
	}
	return a.cancelProposal(ctx)
}

// beginProposal gives a change to the machine, or returns why it is refused.
func (a Agreement) beginProposal(ctx context.Context, change membership.Change) error {
	s := a.s
	s.env.Turn.Lock()
	defer s.env.Turn.Unlock()

	if err := errors.Join(context.Cause(ctx), s.node.Err()); err != nil {
		return err
	}
	if !s.cfg.Managed {
		return fmt.Errorf("%s is not managed", s.env.Setup.Self)
	}

	for _, m := range change.Members {
		old, _ := s.config.Member(m.Name)
		getsVote := change.Base == s.config.Version && m.Votes && !old.Votes
		reason, down := s.node.Down(m.Name)
		if getsVote && down {
			return fmt.Errorf("%s has to answer before it gets a vote: %s", m.Name, reason)
		}
	}

	s.node.Agree(membership.Input{Kind: membership.Propose, Change: change, Random: membership.RandomID(rand.Uint64())})
	return nil
}

// cancelProposal ends a proposal after ctx or the node has ended. It may have succeeded all the same.
func (a Agreement) cancelProposal(ctx context.Context) (algo.Configuration, error) {
	s := a.s
	s.env.Turn.Lock()
	defer s.env.Turn.Unlock()
	s.node.Agree(membership.Input{Kind: membership.Cancel})

	select {
	case o := <-s.outcome:
		if o.Err != nil && ctx.Err() != nil {
			o.Err = fmt.Errorf("%w: %w", o.Err, context.Cause(ctx))
		}
		return o.Configuration, o.Err
	default:
		// The machine of a node that has ended takes no more steps.
		return algo.Configuration{}, fmt.Errorf("%w: %w", membership.ErrUndecided, s.node.Err())
	}
}
