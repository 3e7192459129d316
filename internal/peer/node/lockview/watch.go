package lockview

import "github.com/conchlock/conch/internal/jobs/reservation"

// maxWatchers bounds the locks that somebody has wanted to hear of, and perhaps no longer does. It is
// more than are looked at at a time.
const maxWatchers = 2048

// Changed returns a channel that is closed as soon as Look would say something else of a lock, apart
// from the time that has passed. An empty name stands for LookAll. It may be closed without need.
func (v Views) Changed(lock string) <-chan struct{} {
	s := v.s
	s.env.Turn.Lock()
	defer s.env.Turn.Unlock()
	if c := s.watchers[lock]; c != nil {
		return c
	}

	// Those who still watch then ask again.
	if len(s.watchedLines) >= maxWatchers {
		s.Notify("")
		clear(s.watchedLines)
	}

	c := make(chan struct{})
	s.watchers[lock] = c
	s.watchedLines[reservation.Line(lock)] = lock
	return c
}

// Notify wakes those who watch a lock, after a change at the gate.
func (v Views) Notify(lock string) {
	v.s.env.Turn.Lock()
	defer v.s.env.Turn.Unlock()
	v.s.Notify(lock)
}

// Notify wakes those who watch a lock or, with an empty name, any lock.
func (s *State) Notify(lock string) {
	if len(s.watchers) == 0 {
		return
	}

	if lock == "" {
		for _, c := range s.watchers {
			close(c)
		}
		clear(s.watchers)
		return
	}

	if reservation.IsLine(lock) {
		lock = s.watchedLines[lock]
	}
	for _, watched := range [...]string{lock, ""} {
		if c := s.watchers[watched]; c != nil {
			close(c)
			delete(s.watchers, watched)
		}
	}
}
