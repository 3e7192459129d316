package wholestack

import (
	"math"
	"slices"
	"sync"
	"testing"
)

// register names a stored value: the note of a lock or, with a key, whether that run of its job is
// done.
type register struct{ lock, key string }

// done is the value of a run that has succeeded. All other runs, and missing notes, have the value "".
const done = "done"

// moment orders the beginnings and ends of calls.
type moment int

const never = moment(math.MaxInt)

// write is one attempt to change a register. A write that has failed may still have taken effect.
type write struct {
	value     string
	began     moment
	ended     moment // After this moment it cannot overtake another write.
	confirmed moment // From this moment on, no read may return an earlier value.
	lost      moment // Unless this is 0, no read that begins later may return this write.
}

// records judges reads of notes and job records. A read may return the value of any write, unless a
// later write was confirmed before the read began.
type records struct {
	*journal

	mu        sync.Mutex
	clock     moment
	writes    map[register][]*write
	succeeded map[string][]*write // by lock
}

func newRecords(j *journal) *records {
	return &records{journal: j, writes: make(map[register][]*write), succeeded: make(map[string][]*write)}
}

func (s *records) now() moment {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.tick()
}

func (s *records) tick() moment {
	s.clock++
	return s.clock
}

// history returns the writes of a register, beginning with its empty initial value.
func (s *records) history(r register) []*write {
	if s.writes[r] == nil {
		s.writes[r] = []*write{{}}
	}
	return s.writes[r]
}

// Whether a write is made within a hold that the caller has.
const (
	// inHold writes are ordered by their holds, even if they fail.
	inHold = true
	// byPeer writes ask a peer to take the lock. After an error, that peer may do so at any time.
	byPeer = false
)

// write calls do, which sets a register to a value.
func (s *records) write(who string, r register, value string, ordered bool, do func() error) {
	s.mu.Lock()
	w := &write{value: value, began: s.tick(), ended: never, confirmed: never}
	s.writes[r] = append(s.history(r), w)
	s.mu.Unlock()
	err := do()
	s.logf("%s sets %v to %q: %v", who, r, value, err)
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil || ordered {
		w.ended = s.tick()
	}
	if err == nil {
		w.confirmed = w.ended
		s.succeeded[r.lock] = append(s.succeeded[r.lock], w)
	}
}

// sources returns the writes from which a read that began at a moment may have got a value.
func (s *records) sources(r register, value string, began moment) []*write {
	all := s.history(r)
	return slices.DeleteFunc(slices.Clone(all), func(w *write) bool {
		return w.value != value || w.lost != 0 && w.lost < began || w.followed(all, began)
	})
}

// followed reports whether one of some writes began after w, and was confirmed before a moment.
func (w *write) followed(by []*write, before moment) bool {
	return slices.ContainsFunc(by, func(later *write) bool { return later.began > w.ended && later.confirmed < before })
}

// allows reports whether a read that began at a moment may return a value.
func (s *records) allows(r register, value string, began moment) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.sources(r, value, began)) > 0
}

// read judges a value that was read without the lock.
func (s *records) read(who string, r register, value string, began moment) {
	if !s.allows(r, value, began) {
		s.failf("%s reads %q from %v, which was overwritten or never written", who, value, r)
	}
}

// readInHold judges a value that a holder has read. A successful write to any register of the lock
// decides the failed writes before it, and the read shows how.
func (s *records) readInHold(who string, r register, value string, began moment) {
	s.logf("%s reads %q from %v", who, value, r)
	s.read(who, r, value, began)
	s.mu.Lock()
	defer s.mu.Unlock()
	undecided := func(w *write) bool { return !w.followed(s.succeeded[r.lock], began) }
	if slices.ContainsFunc(s.sources(r, value, began), undecided) {
		return
	}
	for _, w := range s.history(r) {
		if w.value != value && w.lost == 0 && !undecided(w) {
			w.lost = s.tick()
		}
	}
}

// rollBack allows for a snapshot that was taken at a moment. Voters erase a removed record
// altogether, so they cannot tell that the snapshot's copy of it is obsolete.
func (s *records) rollBack(taken moment) {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.tick()
	for r, all := range s.writes {
		if !slices.ContainsFunc(s.sources(r, "", now), func(removal *write) bool { return removal.began > 0 }) {
			continue
		}
		for _, w := range all {
			if w.value != "" && w.began < taken {
				s.writes[r] = append(s.writes[r], &write{value: w.value, began: now, ended: now, confirmed: never})
			}
		}
	}
}

// TestRecordsJudge checks the judge itself, since it would hide every fault if it allowed too much.
func TestRecordsJudge(t *testing.T) {
	s, r := newRecords(newJournal()), register{lock: "x"}
	succeeds, fails := func() error { return nil }, func() error { return errTest }
	allowed := func(began moment, want ...string) {
		t.Helper()
		for _, value := range []string{"", "1", "2", "3", "4"} {
			if got := s.allows(r, value, began); got != slices.Contains(want, value) {
				t.Errorf("allows(%q) = %v, want only %q", value, got, want)
			}
		}
	}
	early := s.now()
	s.write("a", r, "1", inHold, succeeds)
	allowed(early, "", "1")
	allowed(s.now(), "1")
	s.write("a", r, "2", inHold, fails)
	allowed(s.now(), "1", "2")
	s.readInHold("b", r, "2", s.now())
	allowed(s.now(), "1", "2")
	s.write("a", register{"x", "key"}, done, inHold, succeeds)
	s.readInHold("b", r, "1", s.now())
	allowed(s.now(), "1")
	s.write("a", r, "3", byPeer, fails)
	s.write("b", r, "4", inHold, succeeds)
	allowed(s.now(), "3", "4")
}
