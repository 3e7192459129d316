package memostore

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/trace"
)

// This file serves listings, backups and restores.

// Check returns why the locks of this peer have no memos, or nil.
func (s *State) Check() error {
	if s.env.Leaser == nil {
		return fmt.Errorf("%w with the algorithm %s: start all peers with relay", fault.ErrNotesUnsupported, s.cfg.Algorithm)
	}
	return s.cfg.Doubt
}

// Decode decodes a memo, and adds what this peer knows about the voters' clocks.
func (st Store) Decode(text string) (*memo.Memo, error) {
	m, err := memo.Decode([]byte(text))
	if err == nil {
		m.ClockAhead = st.s.peers.Public().ClockAhead()
	}
	return m, err
}

// IsJob reports whether the text of a memo has the record of a job. Only such memos may use the headroom
// of a full store.
func IsJob(text string) bool {
	m, err := memo.Decode([]byte(text))
	return err == nil && m.IsJob()
}

// List returns memos that this peer has on disk as a voter.
func (st Store) List(q algo.Query) (algo.Page, error) {
	s := st.s
	s.env.Turn.Lock()
	defer s.env.Turn.Unlock()

	if err := cmp.Or(s.Check(), s.node.Err()); err != nil {
		return algo.Page{}, err
	}
	return s.env.Leaser.List(q), nil
}

// Covers reports whether the answers of these peers to List include every confirmed memo.
func (st Store) Covers(pages map[algo.PeerName]algo.Page) bool {
	s := st.s
	s.env.Turn.Lock()
	defer s.env.Turn.Unlock()
	return s.Check() == nil && s.env.Leaser.Covers(pages)
}

// Confirms reports whether a memo is safe on the disks of these peers.
func (st Store) Confirms(peers []algo.PeerName) bool {
	s := st.s
	s.env.Turn.Lock()
	defer s.env.Turn.Unlock()
	return s.Check() == nil && s.env.Leaser.Confirms(peers)
}

// maxLead is how far the tokens of a cluster can be ahead of its wall clocks, with a margin for
// clocks that differ.
const maxLead = 5 * time.Second

// CheckRaise returns an error if a restore must not raise the tokens that high.
func CheckRaise(above algo.Token) error {
	if above > algo.MaxRestored {
		return fmt.Errorf("the token %d is over the limit of %d, so the cluster could run out of tokens: use a backup from before the tokens jumped", above, algo.MaxRestored)
	}
	return nil
}

// Raise makes the tokens of later holds higher than a token of another cluster.
//
// A voter that has lost its disk starts from the wall clock. So Raise waits until that has reached
// the token, and fails if it is far behind. A voter then goes on from the wall clock, which is also
// above the tokens that the other cluster has used since.
//
// In a cluster that pins keys, such a voter starts from the floor of a version instead. So there,
// ahead makes Raise accept any token up to algo.MaxRestored at once.
func (st Store) Raise(ctx context.Context, above algo.Token, ahead bool) error {
	if err := CheckRaise(above); err != nil {
		return err
	}

	s := st.s
	s.env.Turn.Lock()
	votes, pinsKeys := s.agreement.Votes(s.env.Setup.Self), s.agreement.Configuration().PinsKeys()
	s.env.Turn.Unlock()

	if votes {
		if err := st.awaitWallClock(ctx, above, pinsKeys, ahead); err != nil {
			return err
		}
		above = max(above, algo.Token(time.Now().UnixMicro()))
	}

	s.env.Turn.Lock()
	defer s.env.Turn.Unlock()
	if err := cmp.Or(s.Check(), s.node.Err()); err != nil {
		return err
	}
	why := fmt.Sprintf("a backup is restored, so later tokens are above %d", above)
	s.node.Step(algo.Input{Kind: algo.Raise, Token: above}, trace.Event{Kind: trace.Note, Reason: why})
	return s.node.Err()
}

// awaitWallClock is the wait of Raise at a voter. It also returns nil if the node ends.
func (st Store) awaitWallClock(ctx context.Context, above algo.Token, pinsKeys, ahead bool) error {
	at := time.UnixMicro(int64(above))
	if pinsKeys && ahead {
		at = time.Now()
	}

	if time.Until(at) > maxLead {
		fix := "set the clock, or wait"
		if pinsKeys {
			fix = "set the clock or, if it is right, use conch restore --ahead-of-clock"
		}
		return fmt.Errorf("tokens follow the clock, and these belong to %s, but its clock shows %s: %s",
			at.UTC().Format(time.RFC3339), time.Now().UTC().Format(time.RFC3339), fix)
	}

	select {
	case <-time.After(time.Until(at)):
	case <-st.s.env.Done:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	return nil
}
