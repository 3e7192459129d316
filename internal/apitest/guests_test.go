package apitest

import (
	"bytes"
	"log/slog"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/virtual"
	"github.com/conchlock/conch/view"
)

const starTTL = 5 * time.Second

// star is a cluster in virtual time whose peers a, b and c vote.
type star struct {
	t     *testing.T
	world *virtual.World
	peers map[string]*conch.Peer

	mu       sync.Mutex
	warnings bytes.Buffer
}

// Write takes a line of the log.
func (s *star) Write(line []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.warnings.Write(line)
}

// warned returns the warnings since the last call.
func (s *star) warned() string {
	synctest.Wait()
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.warnings.Reset()
	return s.warnings.String()
}

// inStar runs a test on so many peers, a second after they have started.
func inStar(t *testing.T, size int, test func(*star)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := &star{t: t, world: virtual.NewWorld(), peers: make(map[string]*conch.Peer)}
		logger := slog.New(slog.NewTextHandler(s, &slog.HandlerOptions{Level: slog.LevelWarn}))
		all := virtual.Peers(size)
		for name := range all {
			peer, err := s.world.Join(t.Context(), conch.Config{Name: name, Peers: all, Voters: []string{"a", "b", "c"}, TTL: starTTL, Logger: logger, Managed: true})
			if err != nil {
				t.Fatal(err)
			}
			s.peers[name] = peer
			defer func() { _ = peer.Close() }()
		}
		time.Sleep(time.Second)
		s.warned()
		test(s)
	})
}

// links demands that a peer has links to exactly these others, and knows of all.
func (s *star) links(name string, want ...string) {
	s.t.Helper()
	status := s.peers[name].Status()
	var got []string
	for _, p := range status.Peers {
		if got = append(got, p.Name); !p.Up {
			s.t.Errorf("%s calls %s down: %s", name, p.Name, p.Reason)
		}
	}
	if !slices.Equal(got, want) || len(got)+len(status.Unlinked) != len(s.peers)-1 {
		s.t.Errorf("%s has links to %v, and none to %d peers; want links to %v", name, got, len(status.Unlinked), want)
	}
}

// lock asks for the lock x. The hold comes on the channel.
func (s *star) lock(name string) <-chan *conch.Hold {
	got := make(chan *conch.Hold, 1)
	go func() {
		h, err := s.peers[name].Mutex("x").Lock(s.t.Context())
		if err != nil {
			s.t.Errorf("%s: %v", name, err)
		}
		got <- h
	}()
	time.Sleep(starTTL / 50)
	return got
}

func (s *star) unlock(h *conch.Hold) {
	s.t.Helper()
	if err := h.Unlock(); err != nil {
		s.t.Error(err)
	}
}

func (s *star) look(name string) view.View {
	s.t.Helper()
	v, err := s.peers[name].Look(s.t.Context(), "x")
	if err != nil {
		s.t.Fatal(err)
	}
	return v
}

func TestGuestsLinkOnDemand(t *testing.T) {
	inStar(t, 20, func(s *star) {
		time.Sleep(starTTL)
		s.links("d", "a", "b", "c")
		for range 2 { // The second time, the link wakes from its sleep.
			first := <-s.lock("d")
			second := s.lock("e")
			time.Sleep(5 * starTTL)
			s.links("d", "a", "b", "c", "e")
			s.links("e", "a", "b", "c", "d")
			s.links("f", "a", "b", "c")
			left := time.Now()
			s.unlock(first)
			s.unlock(<-second)
			s.unlock(<-s.lock("f"))
			if took := time.Since(left); took > starTTL/20 {
				s.t.Errorf("two handoffs took %v", took)
			}
			time.Sleep(3 * starTTL)
			s.links("d", "a", "b", "c")
			s.links("e", "a", "b", "c")
		}
		if w := s.warned(); w != "" {
			s.t.Errorf("warnings:\n%s", w)
		}
	})
}

// All peers of a small new cluster meet once, so that its voters need not abstain.
func TestNewClusterWithGuestsStartsAtOnce(t *testing.T) {
	inStar(t, 6, func(s *star) {
		if err := s.peers["a"].Ready(); err != nil {
			s.t.Error(err)
		}
		time.Sleep(3 * starTTL)
		s.links("d", "a", "b", "c")
	})
}

// A guest sees and reaches holders to which it has no link, and is told of their death.
func TestGuestSeesUnlinkedHolder(t *testing.T) {
	inStar(t, 8, func(s *star) {
		time.Sleep(3 * starTTL)
		s.world.Crash(s.peers["h"]) // It has nothing to do with the lock.
		held := <-s.lock("d")
		waiting := s.lock("e")
		v := s.look("f")
		if l := v.Lock("x"); l.Holder == nil || l.Holder.Peer != "d" || len(l.Waiters) != 1 || len(v.Silent) > 0 {
			s.t.Fatalf("f sees %+v", v)
		}
		if _, err := s.peers["f"].EndHold(s.t.Context(), "x", held.Token(), conch.Request{By: "test", Reason: "test"}); err != nil {
			s.t.Fatal(err)
		}
		<-held.Context().Done()
		_ = held.Unlock() // It reports the forced end.
		<-waiting
		time.Sleep(starTTL / 50)
		s.world.Crash(s.peers["e"])
		time.Sleep(starTTL / 2)
		v = s.look("f")
		if l := v.Lock("x"); len(v.Silent) != 1 || v.Silent[0].Peer != "e" || l.Lent == nil || l.Lent.Peer != "e" {
			s.t.Errorf("after the death of e, f sees %+v", v)
		}
		if all, err := s.peers["f"].Look(s.t.Context(), ""); err != nil || len(all.Silent) != 2 {
			s.t.Errorf("of all locks, f sees %+v, %v", all, err)
		}
	})
}

// One guest can give another a vote, and the new voter links to all.
func TestGuestGivesGuestAVote(t *testing.T) {
	inStar(t, 6, func(s *star) {
		time.Sleep(3 * starTTL)
		if v, err := s.peers["d"].Voters(s.t.Context()); err != nil || v.Members[4].State != view.MemberUnlinked {
			s.t.Errorf("d shows %+v, %v", v.Members, err)
		}
		change := conch.Change{Add: "e", Addr: virtual.Addr("e"), Remove: "c"}
		if _, err := s.peers["d"].ChangeVoters(s.t.Context(), change, conch.Request{By: "test"}, nil); err != nil {
			s.t.Fatal(err)
		}
		time.Sleep(4 * starTTL)
		s.links("e", "a", "b", "c", "d", "f")
		s.links("f", "a", "b", "e")
		s.unlock(<-s.lock("f"))
	})
}

func TestCleanDepartureIsNoWarning(t *testing.T) {
	inStar(t, 5, func(s *star) {
		for _, name := range []string{"e", "c"} {
			s.unlock(<-s.lock(name))
			if err := s.peers[name].Close(); err != nil {
				s.t.Fatal(err)
			}
			s.unlock(<-s.lock("d"))
			time.Sleep(3 * starTTL)
			if w := s.warned(); w != "" {
				s.t.Errorf("after %s has left:\n%s", name, w)
			}
		}
		s.world.Crash(s.peers["d"])
		if time.Sleep(starTTL); s.warned() == "" {
			s.t.Error("a crash is no warning either")
		}
	})
}
