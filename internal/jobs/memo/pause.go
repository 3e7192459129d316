package memo

import (
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"github.com/conchlock/conch/internal/jobs/period"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
	"github.com/conchlock/conch/view"
)

const (
	// longPause is how long a pause without an end lasts before it gets a warning.
	longPause = 7 * 24 * time.Hour
	// maxPastPauses is how many pauses that have ended are remembered separately.
	maxPastPauses = 8
	maxReason     = 200
)

// CheckPause returns what is wrong with the length of a pause, or nil. A length of 0 means no end.
func CheckPause(length time.Duration) error {
	if length < 0 || length > period.Longest {
		return fmt.Errorf("a pause of %s is out of range: use at most 366 days, such as 2h", length)
	}
	return nil
}

// Pause makes the job skip its starts for some time or, if that is 0, until Resume. It replaces an
// earlier pause.
func (m *Memo) Pause(now time.Time, length time.Duration, by, reason string) {
	m.settle(now)
	m.endPause(now)
	m.kept.Pause = &conchv1.Pause{By: shown(by, maxBy), Reason: shown(reason, maxReason), Since: timestamppb.New(now)}
	if length != 0 {
		m.kept.Pause.Until = timestamppb.New(now.Add(length))
	}
	m.shrink()
}

// PauseTerms is what the author of a pause has asked for.
type PauseTerms struct {
	By, Reason string
	Length     time.Duration // 0 if the pause has no end
}

// TermsOf returns the terms that Pause would store.
func TermsOf(length time.Duration, by, reason string) PauseTerms {
	return PauseTerms{shown(by, maxBy), shown(reason, maxReason), length}
}

// StoredPause identifies one call of Pause. The zero value stands for no pause.
type StoredPause struct {
	PauseTerms
	since int64
}

// Exists reports whether p stands for a pause.
func (p StoredPause) Exists() bool { return p != StoredPause{} }

// Before reports whether p was stored before a time.
func (p StoredPause) Before(t time.Time) bool { return p.since < t.UnixNano() }

// StoredPause returns the pause that m has, even if its time is over.
func (m *Memo) StoredPause() StoredPause {
	p := m.kept.GetPause()
	terms, since := PauseTerms{By: p.GetBy(), Reason: p.GetReason()}, p.GetSince().AsTime()
	if p.GetUntil() != nil {
		terms.Length = p.GetUntil().AsTime().Sub(since)
	}
	return StoredPause{terms, since.UnixNano()}
}

// Paused reports whether a pause is in force.
func (m *Memo) Paused(now time.Time) bool { return m.pause(now) != nil }

// Resume ends a pause, and reports whether there was one.
func (m *Memo) Resume(now time.Time) bool {
	m.settle(now)
	paused := m.kept.GetPause() != nil
	m.endPause(now)
	m.shrink()
	return paused
}

// KeepPause gives m the pause of the memo that it is to replace, unless it has a later one.
func (m *Memo) KeepPause(stored *Memo) {
	if p := stored.kept.GetPause(); p.GetSince().AsTime().After(m.kept.GetPause().GetSince().AsTime()) {
		m.kept.Pause = proto.CloneOf(p)
		m.shrink()
	}
}

// pause returns the pause that is in force, or nil. Its beginning does not matter: whoever reads it
// has got the lock after its author, whatever their clocks say.
func (m *Memo) pause(now time.Time) *conchv1.Pause {
	if p := m.kept.GetPause(); p.GetUntil() == nil || now.Before(p.GetUntil().AsTime()) {
		return p
	}
	return nil
}

// settle ends a pause whose time is over.
func (m *Memo) settle(now time.Time) {
	if m.pause(now) == nil {
		m.endPause(m.kept.GetPause().GetUntil().AsTime())
	}
}

// endPause removes any pause. Its time is remembered, so that the skipped starts do not count as missed.
func (m *Memo) endPause(at time.Time) {
	switch p, past := m.kept.GetPause(), m.kept.GetPastPauses(); {
	case p == nil || !m.IsJob():
	case len(past) > 0 && proto.Equal(past[len(past)-1].GetUntil(), p.GetSince()): // It has replaced that pause.
		past[len(past)-1].Until = timestamppb.New(at)
	default:
		m.addPastPauses(&conchv1.Span{Since: p.GetSince(), Until: timestamppb.New(at)})
	}
	m.kept.Pause = nil
}

// addPastPauses remembers pauses that have ended. If there are too many, the oldest ones become one.
// That hides runs that were missed between them, whereas dropping a pause would raise a false alarm.
func (m *Memo) addPastPauses(spans ...*conchv1.Span) {
	list := append(m.kept.GetPastPauses(), spans...)
	slices.SortStableFunc(list, func(a, b *conchv1.Span) int { return a.GetSince().AsTime().Compare(b.GetSince().AsTime()) })
	for len(list) > maxPastPauses {
		list[1] = &conchv1.Span{Since: list[0].GetSince(), Until: list[1].GetUntil()}
		list = list[1:]
	}
	m.kept.PastPauses = list
}

// span is the time of a pause.
type span struct{ since, until time.Time }

// pauses returns the times of all known pauses, up to now.
func (m *Memo) pauses(now time.Time) (list []span) {
	for _, s := range m.kept.GetPastPauses() {
		list = append(list, span{printableTime(s.GetSince().AsTime()), printableTime(s.GetUntil().AsTime())})
	}
	if p := m.kept.GetPause(); p != nil {
		if m.pause(now) == nil {
			now = p.GetUntil().AsTime()
		}
		list = append(list, span{printableTime(p.GetSince().AsTime()), printableTime(now)})
	}
	return list
}

// restorePauses adds the pauses of a saved memo, but none that m knows to have ended.
func (m *Memo) restorePauses(saved *Memo) {
	ended := func(since *timestamppb.Timestamp) bool {
		return slices.ContainsFunc(m.kept.GetPastPauses(), func(s *conchv1.Span) bool {
			return !since.AsTime().Before(s.GetSince().AsTime()) && !since.AsTime().After(s.GetUntil().AsTime())
		})
	}
	if p := saved.kept.GetPause(); m.kept.GetPause() == nil && !ended(p.GetSince()) {
		m.kept.Pause = p
	}
	m.addPastPauses(slices.DeleteFunc(saved.kept.GetPastPauses(), func(s *conchv1.Span) bool { return ended(s.GetSince()) })...)
}

// describePause says who has paused a job, for the error of a start.
func describePause(p *conchv1.Pause) string {
	text := fmt.Sprintf("by %s since %s", p.GetBy(), p.GetSince().AsTime().Format(time.RFC3339))
	if p.GetUntil() != nil {
		text += ", until " + p.GetUntil().AsTime().Format(time.RFC3339)
	}
	if p.GetReason() != "" {
		text += ": " + p.GetReason()
	}
	return text
}

// decodePause returns a pause that is in force, or nil for nil.
func decodePause(p *conchv1.Pause, now time.Time) *view.Pause {
	if p == nil {
		return nil
	}
	to := &view.Pause{By: shown(p.GetBy(), maxBy), Reason: shown(p.GetReason(), maxReason), Since: printableTime(p.GetSince().AsTime())}
	if p.GetUntil() != nil {
		to.Until = printableTime(p.GetUntil().AsTime())
	}
	to.Overlong = to.Until.IsZero() && now.Sub(to.Since) >= longPause
	return to
}
