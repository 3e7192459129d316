package memo

import (
	"errors"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// Message returns m as the service shows it.
func (m *Memo) Message() *conchv1.Memo { return &m.kept }

// FromMessage returns what a message says, or what is wrong with that.
func FromMessage(kept *conchv1.Memo) (*Memo, error) {
	if err := CheckNote(kept.GetNote()); err != nil {
		return nil, err
	}
	if len(kept.GetRuns()) > MaxRuns {
		return nil, fmt.Errorf("there are %d runs, at most %d are allowed", len(kept.GetRuns()), MaxRuns)
	}
	if err := checkRestrictions(kept); err != nil {
		return nil, err
	}
	m := new(Memo)
	proto.Merge(&m.kept, kept)
	m.kept.Reservation = nil
	if len(kept.GetNote()) == 0 {
		m.kept.NoteToken = 0 // A stored record may have a token with an empty note.
	}
	for _, r := range m.kept.GetRuns() {
		if err := checkRun(r); err != nil {
			return nil, err
		}
	}
	for _, a := range []*conchv1.Attempt{m.kept.GetBegun(), m.kept.GetFailed()} {
		if a == nil {
			continue
		}
		if err := checkRun(a.GetRun()); err != nil {
			return nil, err
		}
		a.Error = shown(a.GetError(), MaxError)
	}
	if p := m.kept.GetPause(); p != nil {
		p.By, p.Reason = shown(p.GetBy(), maxBy), shown(p.GetReason(), maxReason)
	}
	if m.succeededSinceFailure() { // A stored record may still have the output.
		m.ageFailures()
	}
	m.shrink()
	_, err := m.Encode()
	return m, err
}

// checkRestrictions returns what is wrong with the pauses and the limit of a memo.
func checkRestrictions(kept *conchv1.Memo) error {
	if len(kept.GetPastPauses()) > maxPastPauses || len(kept.GetLimit().GetCounts()) > MaxCounts {
		return fmt.Errorf("at most %d past pauses and %d counts of attempts are allowed", maxPastPauses, MaxCounts)
	}
	times := []*timestamppb.Timestamp{kept.GetPause().GetSince(), kept.GetPause().GetUntil()}
	for _, s := range kept.GetPastPauses() {
		times = append(times, s.GetSince(), s.GetUntil())
	}
	if slices.ContainsFunc(times, func(t *timestamppb.Timestamp) bool { return t != nil && t.CheckValid() != nil }) {
		return errors.New("a pause has a time that is out of range")
	}
	return nil
}

// checkRun returns what is wrong with a run. Its times may be absent. It makes the texts for
// people fit to be shown.
func checkRun(r *conchv1.Run) error {
	if err := checkKey(r.GetKey()); err != nil {
		return err
	}
	if r.GetAt() != nil && r.GetAt().CheckValid() != nil || r.GetTook() != nil && r.GetTook().CheckValid() != nil {
		return fmt.Errorf("the run %q has a time that is out of range", r.GetKey())
	}
	r.By, r.Program = shown(r.GetBy(), maxBy), shown(r.GetProgram(), MaxProgram)
	return nil
}

// Replace makes m equal to next, apart from its reservation.
func (m *Memo) Replace(next *Memo) {
	proto.Reset(&m.kept)
	proto.Merge(&m.kept, &next.kept)
}
