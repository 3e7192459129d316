package session

import (
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/access/rules"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/hold/quota"
	"github.com/conchlock/conch/internal/rpc/fault"
)

// In each round of renewals, a peer answers all its sessions in a row, and a probe ends with the round.
func TestLoad(t *testing.T) {
	const ttl, us = algo.Duration(6 * time.Second), algo.Duration(time.Microsecond)
	for _, tt := range []struct {
		name     string
		sessions int
		answer   algo.Duration // the time for one keep-alive
		requests algo.Duration // the time for the new requests after each
		full     bool
	}{
		{"a sixth of the time", 1700, 100 * us, 0, false},
		{"a third of the time", 3300, 100 * us, 0, true},
		{"the same sessions on a faster machine", 3300, 30 * us, 0, false},
		{"few sessions on a machine that is slow for another reason", 100, 9000 * us, 0, false},
		{"short locks take the rest of the time", 2000, 100 * us, 350 * us, false},
	} {
		var l load
		var now algo.Instant
		round := algo.Duration(tt.sessions) * (tt.answer + tt.requests)
		for range 12 {
			for range tt.sessions {
				l.keepAlive(now, ttl, 2)
				now = now.Add(tt.answer)
				if tt.requests > 0 {
					l.admit(now, ttl)
					now = now.Add(tt.requests)
				}
			}
			l.probed(now, ttl)
			if late := l.lateness(); late < round || late > 2*round {
				t.Errorf("%s: the lateness is %d after a round of %d", tt.name, late, round)
			}
			now = now.Add(ttl/6 - round)
		}
		if full := !l.admit(now, ttl); full != tt.full {
			t.Errorf("%s: full is %v", tt.name, full)
		}
		if !l.admit(now.Add(2*ttl), ttl) || !l.idle() || time.Duration(l.lateness()) >= minGrace {
			t.Errorf("%s: the load has not faded: %+v", tt.name, l)
		}
	}
}

// saturate keeps a table busy with keep-alives for a TTL. The network must take time for a probe.
func saturate(t *testing.T, all *Table) {
	s := open(t, all, time.Minute)
	for range conch.DefaultTTL / (2 * time.Millisecond) {
		s.KeepAlive(t.Context(), 0, 0)
		<-time.After(2 * time.Millisecond)
	}
}

// ticketed takes a lock, and returns what is needed to resume its hold.
func ticketed(t *testing.T, s *Session, lock string) (move locker.Move) {
	t.Helper()
	granted := make(chan Lease, 1)
	s.Acquire(Request{ID: lock, Lock: lock}, 0, func(l Lease, _ error) { granted <- l })
	if _, _, err := s.Ticket(t.Context(), lock, (<-granted).Token, func(m locker.Move) string { move = m; return "ticket" }); err != nil {
		t.Fatal(err)
	}
	return move
}

func TestFullPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := newTable(join(t))
		defer all.Close()
		relieve, s := stall(all), open(t, all, time.Minute)
		inLine, err := s.attach(Request{ID: "1", Lock: "x"})
		if err != nil {
			t.Fatal(err)
		}
		saturate(t, all)
		if _, err := s.attach(Request{ID: "2", Lock: "y"}); !errors.Is(err, fault.ErrOverloaded) {
			t.Errorf("a new request: %v", err)
		}
		if grace := s.Grace(); grace != conch.DefaultTTL/5 {
			t.Errorf("the grace is %s", grace)
		}
		relieve()
		if <-inLine.done; !errors.Is(inLine.err, fault.ErrOverloaded) {
			t.Errorf("the request at the gate: %v", inLine.err)
		}
		<-time.After(conch.DefaultTTL / 2)
		ticketed(t, s, "y")
	})
}

// slowTable returns a table whose probes take so long.
func slowTable(t *testing.T, probe time.Duration) *Table {
	all := newTable(join(t))
	all.cfg.AwaitNetwork = func() { <-time.After(probe) }
	return all
}

func TestHoldMovesToFullPeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := slowTable(t, time.Second)
		defer all.Close()
		from := open(t, all, time.Minute)
		move := ticketed(t, from, "x")
		move.Move = 1
		time.AfterFunc(conch.DefaultTTL/2, func() { _, _ = all.Find(from.ID(), rules.Identity{}, 0) })
		saturate(t, all)
		to := open(t, all, time.Minute)
		if _, err := to.attach(Request{ID: "1", Lock: "y"}); !errors.Is(err, fault.ErrOverloaded) {
			t.Fatalf("a new request: %v", err)
		}
		all.waiting += all.cfg.MaxWaiting
		r, err := to.attach(Request{Lock: "x", Move: &move, Ticket: "ticket"})
		if err != nil {
			t.Fatal(err)
		}
		if <-r.done; r.err != nil {
			t.Error(r.err)
		}
	})
}

// A client's call may wait unread at a busy peer. That buys it half a TTL at most.
func TestLatenessIsNoSilence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all := slowTable(t, 2*time.Second)
		defer all.Close()
		late, silent := open(t, all, time.Minute), open(t, all, time.Minute)
		ticketed(t, late, "x")
		ticketed(t, silent, "y")
		time.AfterFunc(conch.DefaultTTL*3/4, func() { _, _ = all.Find(late.ID(), rules.Identity{}, 0) })
		saturate(t, all)
		synctest.Wait()
		if report := late.KeepAlive(t.Context(), 0, 0); len(report.Leases) != 1 {
			t.Errorf("the late client is told %+v", report)
		}
		if report := silent.KeepAlive(t.Context(), 0, 0); len(report.Ended) != 1 || !errors.Is(report.Ended[0].Cause, fault.ErrLetGo) {
			t.Errorf("the silent client is told %+v", report)
		}
	})
}

func TestOneClientLeavesRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peer := join(t)
		all := newTable(peer)
		defer all.Close()
		all.cfg.MaxSessions, all.cfg.MaxWaiting = 200, 200
		if _, err := peer.Mutex("x").Lock(t.Context()); err != nil {
			t.Fatal(err)
		}
		// take returns the sessions that a client gets, and how many requests it gets to wait.
		take := func(origin string) (sessions []*Session, waiting int) {
			for range 200 {
				if s, err := all.Open(Options{Origin: origin, TTL: time.Minute}); err == nil {
					sessions = append(sessions, s)
				} else if !errors.Is(err, fault.ErrTooMany) {
					t.Fatal(err)
				}
				if _, err := sessions[0].attach(Request{ID: fmt.Sprint(waiting), Lock: "x"}); err == nil {
					waiting++
				}
			}
			return sessions, waiting
		}
		for range 2 { // What a client gives back is no longer counted.
			greedy, waiting := take("greedy")
			if len(greedy) != 175 || waiting != 175 {
				t.Errorf("the first client has %d sessions and %d requests", len(greedy), waiting)
			}
			other, waiting := take("other")
			if len(other) != quota.Few || waiting != quota.Few {
				t.Errorf("the second client has %d sessions and %d requests", len(other), waiting)
			}
			for _, s := range append(greedy, other...) {
				s.Close()
				s.Close()
			}
			if synctest.Wait(); len(all.clients) != 0 {
				t.Errorf("%d clients are remembered", len(all.clients))
			}
		}
	})
}

// A peer may lose its core right after it has refused a request. That must not make it look less busy.
func TestRefusalKeepsPeerFull(t *testing.T) {
	const ttl = algo.Duration(6 * time.Second)
	var l load
	var now algo.Instant
	for i := range 5 {
		l.keepAlive(now, ttl, 4*fullUnits)
		if i > 0 && l.admit(now, ttl) {
			t.Errorf("a request is admitted in round %d", i)
		}
		now = now.Add(ttl / 4)
	}
}

// Keep-alives take 4 % of the time, and programs that call TryLock in a loop take the rest. The peer
// stalls once, and must not stay full because of the refusals that follow.
func TestFullPeerRecovers(t *testing.T) {
	const ttl, us = algo.Duration(5 * time.Second), algo.Duration(time.Microsecond)
	var l load
	var now algo.Instant
	for i, stall := 0, ttl; now < algo.Instant(6*ttl); i++ {
		if l.probing && now.Sub(l.began) >= 20_000*us {
			l.probed(now, ttl)
		}
		if i%25 != 0 {
			if !l.admit(now, ttl) && now > algo.Instant(4*ttl) {
				t.Fatalf("a request is refused at %s", time.Duration(now))
			}
		} else if l.keepAlive(now, ttl, 2) && now > algo.Instant(2*ttl) {
			now, stall = now.Add(stall), 0
		}
		now = now.Add(20 * us)
	}
}
