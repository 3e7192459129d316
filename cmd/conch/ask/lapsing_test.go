package ask

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/sys/label"
	"github.com/conchlock/conch/view"
)

const crashTTL = 20 * time.Second

// role says how a caller takes the lock.
type role string

const (
	holder role = "holder" // alone
	reader role = "reader"
)

// scene is a cluster in virtual time with the voters a, b and c, and the spare d. The lock is "x".
type scene struct {
	*conchtest.Cluster
	t *testing.T
}

func inScene(t *testing.T, name string, test func(*scene)) {
	t.Run(name, func(t *testing.T) {
		t.Parallel()
		synctest.Test(t, func(t *testing.T) {
			test(&scene{conchtest.New(t, 4, func(cfg *conch.Config) { cfg.Voters, cfg.TTL = []string{"a", "b", "c"}, crashTTL }), t})
		})
	})
}

// hold takes the lock as billing-1 through some peers, and keeps it long enough to get a ticket.
func (s *scene) hold(peers string, kind role) (*client.Client, *conch.Hold) {
	c := s.Client(peers, func(cfg *client.Config) { cfg.Label = "billing-1" })
	h := s.lock(c, kind)
	s.pass(3 * time.Second)
	return c, h
}

func (s *scene) lock(at conch.Locks, kind role) *conch.Hold {
	s.t.Helper()
	m := at.Mutex("x")
	if kind == reader {
		m = at.RWMutex("x").RLocker()
	}
	h, err := m.Lock(s.t.Context(), conch.WithWait(time.Hour))
	if err != nil {
		s.t.Fatal(err)
	}
	return h
}

func (s *scene) unlock(h *conch.Hold) {
	s.t.Helper()
	if err := h.Unlock(); err != nil {
		s.t.Fatal(err)
	}
}

func (s *scene) pass(d time.Duration) { <-time.After(d) }

// kill cuts a client off for good, and waits until its peer has noticed that.
func (s *scene) kill(c *client.Client) {
	s.t.Helper()
	s.CutClient(c)
	for deadline := time.Now().Add(crashTTL); s.look("c").Holder != nil; s.pass(time.Second) {
		if time.Now().After(deadline) {
			s.t.Fatal("the dead client keeps its hold")
		}
	}
}

func (s *scene) look(peer string) view.Lock {
	s.t.Helper()
	v, err := s.Peer(peer).Look(s.t.Context(), "x")
	if err != nil {
		s.t.Fatal(err)
	}
	return v.Lock("x")
}

func (s *scene) why(peer string) string {
	return output(s.t, s.Client(peer), (&viewOptions{lock: "x", write: show.Why}).runView)
}

func (s *scene) locks(peer string) string {
	return output(s.t, s.Client(peer), (&viewOptions{write: writeLocks}).runView)
}

// says demands a text of conch why, at a voter and at the spare.
func (s *scene) says(want string) {
	s.t.Helper()
	for _, peer := range []string{"c", "d"} {
		if got := s.why(peer); !strings.Contains(got, want) {
			s.t.Errorf("conch why at %s lacks %q:\n%s", peer, want, got)
		}
	}
}

// isFree demands that no command shows a trace of the lock, and that it can be had at once.
func (s *scene) isFree() {
	s.t.Helper()
	s.says("x is not held")
	if got := s.locks("c"); !strings.HasPrefix(got, "no lock is held or wanted") {
		s.t.Errorf("conch locks prints\n%s", got)
	}
	began := time.Now()
	s.unlock(s.lock(s.Peer("c"), holder))
	if waited := time.Since(began); waited > time.Second {
		s.t.Errorf("the lock was not free for another %s", waited)
	}
}

// lapses demands that the commands explain a lease, that programs get the answers for a lock without
// a holder, and that the lock is free at the time that was named.
func (s *scene) lapses(label, peer, reason string) {
	s.t.Helper()
	by := ""
	if label != "" {
		by = " by " + label
	}
	s.says(fmt.Sprintf("x is possibly held%s through peer %s, which %s (its lease ends in ", by, peer, reason))
	if got := s.locks("c"); !strings.Contains(got, peer+"?") || !strings.Contains(got, label) || !strings.Contains(got, reason) {
		s.t.Errorf("conch locks prints\n%s", got)
	}

	l := s.look("c")
	if l.Lapsing == nil || l.Holder != nil || l.Lent != nil {
		s.t.Fatalf("the view has %+v", l)
	}
	if _, err := s.Client("c").Leader(s.t.Context(), "x"); !errors.Is(err, conch.ErrNotHeld) {
		s.t.Errorf("Leader returns %v", err)
	}
	if _, err := s.Client("c").EndAnyHold(s.t.Context(), "x", conch.Request{By: "me", Reason: "test"}); !errors.Is(err, conch.ErrNotHeld) {
		s.t.Errorf("EndAnyHold returns %v", err)
	}

	s.unlock(s.lock(s.Peer("c"), holder))
	// The voters confirm the end of a reader's lease with their next renewal, every sixth of a TTL.
	if late := time.Since(l.Lapsing.Until); late < -time.Second || late > crashTTL/6+time.Second {
		s.t.Errorf("the lock was free %s after the time that was named", late)
	}
	s.pass(time.Second)
	s.says("x is not held")
}

const lostTouch = "has lost touch with that client"

func TestWhyExplainsALeaseWithoutAHolder(t *testing.T) {
	t.Parallel()
	for _, kind := range []role{holder, reader} {
		for _, peer := range []string{"a", "d"} {
			inScene(t, "dead "+string(kind)+" at "+peer, func(s *scene) {
				c, _ := s.hold(peer, kind)
				s.kill(c)
				s.lapses("billing-1", peer, lostTouch)
			})
		}
		for how, stop := range map[string]func(*conchtest.Cluster, string){"crashed": (*conchtest.Cluster).Crash, "stopped": (*conchtest.Cluster).Stop} {
			inScene(t, string(kind)+" at a peer that has "+how+" and restarted", func(s *scene) {
				c, _ := s.hold("a", kind)
				s.CutClient(c)
				stop(s.Cluster, "a")
				s.Restart("a")
				s.pass(time.Second)
				s.lapses("", "a", "has restarted")
			})
		}
	}
	inScene(t, "dead reader, and a later one that has left", func(s *scene) {
		c, _ := s.hold("a", reader)
		s.kill(c)
		s.unlock(s.lock(s.Peer("a"), reader))
		s.lapses("billing-1", "a", lostTouch)
	})
	inScene(t, "lingering token at a restarted peer", func(s *scene) {
		s.unlock(s.lock(s.Peer("a"), holder))
		s.pass(time.Second)
		s.Crash("a")
		s.Restart("a")
		s.pass(time.Second)
		s.lapses("", "a", "has restarted")
	})
	for name, held := range map[string]time.Duration{"new": time.Second, "old": 3 * crashTTL} {
		inScene(t, name+" reader at a dead peer", func(s *scene) {
			first := s.lock(s.Peer("b"), reader)
			s.lock(s.Peer("a"), reader)
			s.pass(held)
			s.unlock(s.lock(s.Peer("b"), reader)) // The token leaves a.
			s.unlock(first)
			s.pass(time.Second)
			s.Crash("a")
			s.pass(time.Second)
			s.lapses("", "a", "does not answer")
		})
	}
}

func TestWhyExplainsOtherObstacles(t *testing.T) {
	t.Parallel()
	const silent = "x is possibly held through peer a, which does not answer (its lease ends in "
	inScene(t, "hold at a dead peer", func(s *scene) {
		s.lock(s.Peer("a"), holder)
		s.Crash("a")
		s.says(silent)
		if _, err := s.Client("c").Leader(s.t.Context(), "x"); !errors.Is(err, conch.ErrSilent) {
			s.t.Errorf("Leader returns %v", err)
		}
	})
	inScene(t, "lingering token at a dead peer", func(s *scene) {
		s.unlock(s.lock(s.Peer("a"), holder))
		s.Crash("a")
		s.says(silent)
	})
	inScene(t, "waiter at a dead peer", func(s *scene) {
		h := s.lock(s.Peer("b"), holder)
		go func() { _, _ = s.Peer("a").Mutex("x").Lock(s.t.Context()) }()
		s.pass(time.Second)
		s.unlock(h)
		synctest.Wait()
		s.Crash("a")
		s.says(silent)
	})
	inScene(t, "dead client without a ticket", func(s *scene) {
		c := s.Client("a", func(cfg *client.Config) { cfg.Label = "billing-1" })
		s.lock(c, holder)
		s.CutClient(c)
		s.pass(time.Second)
		s.says("x is held by billing-1 on " + label.Host())
		s.says("lease  another ")
	})
	inScene(t, "abstaining voters", func(s *scene) {
		s.Crash("a")
		s.Crash("b")
		s.Restart("a")
		s.Restart("b")
		s.pass(5 * time.Second)
		s.says("x has no known holder, but cannot be acquired yet\nno majority: a is starting, and can vote in 16s")
	})
}

func TestReleasedLockLeavesNoTrace(t *testing.T) {
	t.Parallel()
	for _, kind := range []role{holder, reader} {
		inScene(t, string(kind)+" that has stayed", func(s *scene) {
			_, h := s.hold("a", kind)
			s.unlock(h)
			s.pass(time.Second)
			s.isFree()
		})
		for _, peers := range []string{"a", "a,b"} {
			inScene(t, string(kind)+" that has come back to "+peers, func(s *scene) {
				c, h := s.hold(peers, kind)
				s.kill(c)
				s.HealClient(c)
				s.pass(2 * time.Second)
				s.says("x is held by billing-1")
				s.unlock(h)
				s.pass(time.Second)
				s.isFree()
			})
		}
	}

	// The stopped voter misses the release, and starts with its vote lent to itself.
	inScene(t, "holder that has moved during a restart", func(s *scene) {
		_, h := s.hold("a,b", holder)
		s.Stop("a")
		s.pass(2 * time.Second)
		s.unlock(h)
		s.Restart("a")
		s.pass(time.Second)
		s.isFree()

		s.unlock(s.lock(s.Peer("a"), holder)) // The other votes are now lent to the new incarnation.
		s.isFree()
	})
}

func TestWatchSeesALeaseEnd(t *testing.T) {
	t.Parallel()
	inScene(t, "dead holder", func(s *scene) {
		c, _ := s.hold("a", holder)
		s.kill(c)
		ctx, cancel := context.WithTimeout(s.t.Context(), 2*crashTTL)
		defer cancel()

		var until time.Time
		err := s.Client("c").Watch(ctx, "", func(v view.View) error {
			if l := v.Lock("x"); l.Lapsing != nil {
				until = l.Lapsing.Until
				return nil
			}
			return errOutdated
		})
		if late := time.Since(until); !errors.Is(err, errOutdated) || late.Abs() > time.Second {
			s.t.Errorf("the watch ends %s after the lease, with %v", late, err)
		}
	})
}

func TestErrorOfAWaitNamesAHolderAtItsPeer(t *testing.T) {
	t.Parallel()
	fails := func(s *scene, at conch.Locks, want string) {
		s.t.Helper()
		_, err := at.Mutex("x").Lock(s.t.Context(), conch.WithWait(time.Second))
		if !errors.Is(err, conch.ErrNotAcquired) || !strings.Contains(err.Error(), want) {
			s.t.Errorf("got %v, want %q", err, want)
		}
	}
	inScene(t, "holder", func(s *scene) {
		s.hold("a", holder)
		fails(s, s.Client("a"), "(another caller at this peer is inside: billing-1 on "+label.Host()+", for 4s)")
		fails(s, s.Peer("a"), "(another caller at this peer is inside: billing-1 on "+label.Host()+", for 5s)")
		fails(s, s.Client("b"), "(waits for peer a)")
	})
	inScene(t, "reader", func(s *scene) {
		s.hold("a", reader)
		fails(s, s.Client("a"), "another caller at this peer shares the lock: billing-1 on "+label.Host()+", for 4s)")
	})
	for _, kind := range []role{holder, reader} {
		inScene(t, "dead "+string(kind), func(s *scene) {
			c, _ := s.hold("a", kind)
			s.kill(c)
			fails(s, s.Client("a"), "this peer has lost touch with billing-1, whose lease has not ended yet)")
		})
	}
}
