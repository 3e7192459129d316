package state

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/bbolt"

	"github.com/conchlock/conch/algo"
)

// This file deals with settings that were changed while the cluster was stopped.

// keyVoters has, as JSON, the lists of voters under which the peer has run since it last had all
// its memos. The latest list comes last. Directories of earlier versions lack it.
var keyVoters = []byte("voters")

// LossError says that voters were taken away that may be the only ones with some memo.
type LossError struct {
	Before, Now []algo.PeerName
}

func (e *LossError) Error() string {
	gone := slices.DeleteFunc(slices.Clone(e.Before), func(v algo.PeerName) bool { return slices.Contains(e.Now, v) })
	return fmt.Sprintf("the voters were %s and are now %s, so notes and job records that only %s have are lost",
		algo.JoinNames(e.Before), algo.JoinNames(e.Now), algo.JoinNames(gone))
}

// FormerVoterError says that a peer is to vote again, and cannot tell what to do with its memos. They
// may have been removed while it had no vote, or be the only copies that are left.
type FormerVoterError struct {
	Before []algo.PeerName // the voters while it had no vote
}

func (e *FormerVoterError) Error() string {
	return fmt.Sprintf("this peer still has notes and job records from before the voters became %s", algo.JoinNames(e.Before))
}

// NoteVoters records the voters of this incarnation, which are sorted. If the last one had others,
// a memo may no longer be on a majority. The peer is then blank, until it has asked all voters.
//
// That finds every memo only if each former majority still has a voter. Otherwise NoteVoters fails
// with a *LossError and changes nothing. If the peer has no memo, the cluster may have none,
// and the loss is only returned as a risk. A voter then does not record the list, so each start
// with it returns the risk again. Nor does a former voter that has memos, which may be needed yet.
func (s *State) NoteVoters(self algo.PeerName, voters []algo.PeerName) (risk *LossError, err error) {
	if s.file == nil {
		return nil, nil
	}
	changed := false
	err = s.file.update(func(tx *bbolt.Tx) error {
		b := tx.Bucket(bucket)
		var past [][]algo.PeerName
		if text := b.Get(keyVoters); text != nil {
			if err := json.Unmarshal(text, &past); err != nil {
				return fmt.Errorf("%s is damaged (%w); %s", keyVoters, err, mend)
			}
		}
		// A voter that loses its vote while it is blank may not have passed its memos on.
		if last := past[max(0, len(past)-1):]; !s.blank || !slices.Contains(voters, self) && !votesIn(last, self) {
			past = last
		}
		if changed = len(past) > 0 && !slices.Equal(past[len(past)-1], voters); changed {
			if risk = loss(past, voters); risk != nil && len(s.memos) > 0 && slices.Contains(voters, self) {
				return risk
			}
			if err := errors.Join(s.dropOutdated(tx, self, past[len(past)-1], voters), markBlank(tx, s.damage)); err != nil {
				return err
			}
		}
		past = slices.DeleteFunc(past, func(list []algo.PeerName) bool { return slices.Equal(list, voters) })
		s.relisted = votesIn(past, self)
		if risk == nil || !slices.Contains(voters, self) && len(s.memos) == 0 {
			past = append(past, voters)
		}
		text, err := json.Marshal(past)
		if err != nil {
			return err
		}
		return b.Put(keyVoters, text)
	})
	if err != nil {
		return nil, err
	}
	s.blank = s.blank || changed
	return risk, nil
}

// votesIn reports whether a peer is in one of some lists of voters.
func votesIn(lists [][]algo.PeerName, peer algo.PeerName) bool {
	return slices.ContainsFunc(lists, func(list []algo.PeerName) bool { return slices.Contains(list, peer) })
}

// dropOutdated deletes the memos of a former voter that gets its vote back. It has missed the removals
// in between, so its memos would bring those back. The voters of that time have all that is needed. If
// some of them are gone, that holds only if all had met, and dropOutdated fails with a *FormerVoterError.
func (s *State) dropOutdated(tx *bbolt.Tx, self algo.PeerName, before, now []algo.PeerName) error {
	if len(s.memos) == 0 || slices.Contains(before, self) || !slices.Contains(now, self) {
		return nil
	}
	if slices.ContainsFunc(before, func(v algo.PeerName) bool { return !slices.Contains(now, v) }) {
		return &FormerVoterError{Before: before}
	}
	s.memos = nil
	_, err := emptyMemos(tx)
	return err
}

// Relisted reports, after NoteVoters, whether the peer was a voter under another list, and has not
// heard from all voters since.
func (s *State) Relisted() bool { return s.relisted }

// loss returns the first of the past lists of which a whole majority no longer votes, or nil.
func loss(past [][]algo.PeerName, voters []algo.PeerName) *LossError {
	for _, before := range past {
		gone := slices.DeleteFunc(slices.Clone(before), func(v algo.PeerName) bool { return slices.Contains(voters, v) })
		if len(gone) > len(before)/2 {
			return &LossError{Before: before, Now: voters}
		}
	}
	return nil
}
