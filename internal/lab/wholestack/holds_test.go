package wholestack

import (
	"slices"
	"sync"

	"github.com/conchlock/conch"
)

// slots is the size of the semaphore.
const slots = 2

// hold is a hold as the judge knows it. The mutex of holds protects its flags.
type hold struct {
	*conch.Hold
	who        string
	shared     bool
	forced     bool // The operator has tried to end it.
	overlapped bool // A hold that excludes it has begun, so it must have been lost.
}

// holds judges mutual exclusion and tokens.
type holds struct {
	*journal

	mu     sync.Mutex
	inside map[string][]*hold
	latest map[string]conch.Token // the highest token that a call has returned, by lock
	whole  map[string]conch.Token // the same for exclusive holds
	// rolledBack is set once a voter has been restored from a snapshot, after which Conch promises
	// nothing about tokens.
	rolledBack bool
}

func newHolds(j *journal) *holds {
	return &holds{journal: j, inside: make(map[string][]*hold), latest: make(map[string]conch.Token), whole: make(map[string]conch.Token)}
}

// highest returns the highest token of a lock so far.
func (s *holds) highest(lock string) conch.Token {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.latest[lock]
}

// enter judges a hold that a call has just returned. Before is the result of highest before that call.
func (s *holds) enter(h *hold, before conch.Token) {
	s.mu.Lock()
	defer s.mu.Unlock()
	lock, token := h.Lock(), h.Token()
	s.count("hold")
	s.logf("%s enters %s with token %d, shared %v", h.who, lock, token, h.shared)
	if h.Context().Err() == nil { // A hold that was lost on its way may arrive after later ones.
		s.exclude(h)
		if before = max(before, s.whole[lock]); !h.shared {
			before = s.latest[lock]
		}
	}
	if token <= before && !s.rolledBack {
		s.failf("%s gets token %d of %s after token %d", h.who, token, lock, before)
	}
	if s.latest[lock] = max(s.latest[lock], token); !h.shared {
		s.whole[lock] = max(s.whole[lock], token)
	}
	s.inside[lock] = append(s.inside[lock], h)
}

// exclude checks that the holds inside leave room for a new one.
func (s *holds) exclude(h *hold) {
	live := 1
	for _, other := range s.inside[h.Lock()] {
		alive := other.Context().Err() == nil
		if alive {
			live++
		}
		if !h.shared || !other.shared {
			if other.overlapped = true; alive {
				s.failf("%s and %s both hold %s", other.who, h.who, h.Lock())
			}
		}
	}
	if h.Lock() == semaphore && live > slots {
		s.failf("%d holders have the %d slots of %s", live, slots, semaphore)
	}
}

// downgrade records that a holder is about to let readers in.
func (s *holds) downgrade(h *hold) {
	s.mu.Lock()
	defer s.mu.Unlock()
	h.shared = true
}

// unlock ends a hold and judges the result. If mustLast is set, only the operator may have ended it.
func (s *holds) unlock(h *hold, mustLast bool) {
	s.mu.Lock()
	s.inside[h.Lock()] = slices.DeleteFunc(s.inside[h.Lock()], func(other *hold) bool { return other == h })
	overlapped, forced := h.overlapped, h.forced
	s.mu.Unlock()
	err := h.Unlock()
	s.logf("%s leaves %s with token %d: %v", h.who, h.Lock(), h.Token(), err)
	switch {
	case err == nil && overlapped:
		s.failf("Unlock tells %s that its hold of %s lasted, but another one began meanwhile", h.who, h.Lock())
	case err != nil && mustLast && !forced:
		s.failf("%s loses its hold of %s, although only one peer failed at a time: %v", h.who, h.Lock(), err)
	}
}

// victim returns a hold of a lock that the operator is about to end, or nil.
func (s *holds) victim(lock string) *hold {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.inside[lock]) == 0 {
		return nil
	}
	s.inside[lock][0].forced = true
	return s.inside[lock][0]
}

// superseded reports whether an exclusive hold has begun after the hold with a token.
func (s *holds) superseded(lock string, token conch.Token) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.whole[lock] > token && !s.rolledBack
}

func (s *holds) rollBack() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rolledBack = true
}
