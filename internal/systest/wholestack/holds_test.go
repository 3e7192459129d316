package wholestack

import (
	"slices"
	"sync"
	"testing"

	"github.com/conchlock/conch"
)

// slots is the size of the semaphore.
const slots = 2

// hold is a hold as the judge knows it. The mutex of holds protects its flags.
type hold struct {
	*conch.Hold
	who        string
	under      *detached // It is set for a step.
	shared     bool
	forced     bool // The operator has tried to end it.
	overlapped bool // A hold that excludes it has begun, so it must have been lost.
}

// holds judges mutual exclusion and tokens.
type holds struct {
	*journal

	mu       sync.Mutex
	inside   map[string][]*hold
	latest   map[string]conch.Token // the highest token that a call has returned, by lock
	whole    map[string]conch.Token // the same for exclusive holds
	detached []*detached            // those that nobody else has entered since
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
	alive := h.Context().Err() == nil
	if alive {
		s.exclude(h)
		s.supersede(lock, h.who, h.under)
	}
	if least := s.order(lock, token, before, h.shared, alive); token <= least && !s.rolledBack {
		s.failf("%s gets token %d of %s after token %d", h.who, token, lock, least)
	}
	s.inside[lock] = append(s.inside[lock], h)
}

// order notes a token, and returns the one that it must exceed: that of every hold that was returned
// before its call, and of every earlier hold that excludes it. A hold that was lost on its way may arrive
// after later ones.
func (s *holds) order(lock string, token, before conch.Token, shared, alive bool) conch.Token {
	switch {
	case alive && shared:
		before = max(before, s.whole[lock])
	case alive:
		before = s.latest[lock]
	}
	if s.latest[lock] = max(s.latest[lock], token); !shared {
		s.whole[lock] = max(s.whole[lock], token)
	}
	return before
}

// In each case a hold is returned after one with token 5.
func TestOrderOfTokens(t *testing.T) {
	for name, x := range map[string]struct {
		firstShares, shares, calledLater bool
		want                             conch.Token
	}{
		"readers that waited together":  {true, true, false, 0},
		"a reader that is called later": {true, true, true, 5},
		"a reader after a writer":       {false, true, false, 5},
		"a writer after a reader":       {true, false, false, 5},
		"a writer after a writer":       {false, false, false, 5},
	} {
		s := newHolds(nil)
		before := s.highest("x")
		if s.order("x", 5, before, x.firstShares, true); x.calledLater {
			before = s.highest("x")
		}
		if got := s.order("x", 4, before, x.shares, true); got != x.want {
			t.Errorf("%s: its token must exceed %d, want %d", name, got, x.want)
		}
	}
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

// victim returns a hold that the operator is about to end, from the first of the locks that has one, or nil.
func (s *holds) victim(locks []string) *hold {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, lock := range locks {
		if inside := s.inside[lock]; len(inside) > 0 {
			inside[0].forced = true
			return inside[0]
		}
	}
	return nil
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
