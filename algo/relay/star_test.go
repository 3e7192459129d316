package relay_test

import (
	"slices"
	"testing"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay"
	"github.com/conchlock/conch/internal/lab/sim"
)

const (
	starTTL = algo.Duration(5 * time.Second)
	trip    = algo.Duration(40 * time.Millisecond)
)

// star is three voters, numbered 0 to 2, and many guests, a round trip apart.
type star struct {
	*sim.Crowd
	t       *testing.T
	entries []entry
}

func newStar(t *testing.T, guests int) *star {
	s := &star{Crowd: sim.NewCrowd(relay.New, 3, guests, starTTL, trip/2), t: t}
	s.Setup = 6 * trip // Each side dials, with TCP, TLS and the handshake of the link.
	s.Entered = func(peer int, o algo.Output) {
		s.entries = append(s.entries, entry{peer: peer, token: o.Token, at: algo.Duration(s.Now)})
	}
	return s
}

func (s *star) ask(i int, share algo.Share) {
	s.Step(i, algo.Input{Kind: algo.Acquire, Lock: "x", Share: share})
}

// leave ends the latest hold of a peer.
func (s *star) leave(i int) {
	for _, e := range slices.Backward(s.entries) {
		if e.peer == i {
			s.Step(i, algo.Input{Kind: algo.Release, Lock: "x", Token: e.token})
			return
		}
	}
}

// enters demands that a peer is the next to enter, so many round trips from now.
func (s *star) enters(i int, trips float64) {
	s.t.Helper()
	before, begun := len(s.entries), algo.Duration(s.Now)
	for len(s.entries) == before && algo.Duration(s.Now)-begun < starTTL {
		s.Pass(trip / 2)
	}
	if len(s.entries) == before {
		s.t.Fatalf("nobody enters, want %d", i)
	}
	if e := s.entries[before]; e.peer != i || float64(e.at-begun)/float64(trip) != trips {
		s.t.Fatalf("%d enters after %g round trips, want %d after %g", e.peer, float64(e.at-begun)/float64(trip), i, trips)
	}
}

var whole algo.Share

func TestFreeLockAmongAThousand(t *testing.T) {
	s := newStar(t, 997)
	for i, want := range map[int]int{500: 9, 1: 6} { // a REQUEST, a VOTE and a RELEASE for each voter
		s.Sent = 0
		s.ask(i, whole)
		s.enters(i, 1)
		s.leave(i)
		if s.Pass(3 * starTTL); s.Sent != want {
			t.Errorf("peer %d: %d messages, want %d", i, s.Sent, want)
		}
	}
	if s.Links() != 3+3*997 {
		t.Errorf("%d links, want only those of the voters", s.Links())
	}
}

// A token that rests at a guest is found at once, wherever it has gone since the last vote.
func TestRestingTokenMoves(t *testing.T) {
	s := newStar(t, 20)
	links := s.Links()
	for _, turn := range []struct {
		peer  int
		trips float64
	}{{10, 1}, {11, 2}, {12, 2}, {10, 2}, {1, 1}, {13, 1}, {14, 2}} {
		s.Sent = 0
		s.ask(turn.peer, whole)
		s.enters(turn.peer, turn.trips)
		s.leave(turn.peer)
		if s.Pass(2 * trip); s.Sent > 15 {
			t.Errorf("the move to %d takes %d messages", turn.peer, s.Sent)
		}
	}
	if s.Links() != links {
		t.Errorf("%d links were made, although nobody had to wait", s.Links()-links)
	}
}

// Waiters get the token in the order in which they have asked, although their clocks are in another
// one. It goes straight to each, or through a voter if guests cannot reach each other.
func TestLineOfGuests(t *testing.T) {
	for setup, trips := range map[algo.Duration]float64{6 * trip: 0.5, 0: 1} {
		s := newStar(t, 100)
		s.Setup = setup
		links := s.Links()
		s.ask(3, whole)
		s.enters(3, 1)
		for i := 102; i > 3; i-- {
			s.ask(i, whole)
			s.Pass(2 * trip)
		}
		s.Pass(starTTL)
		var took []float64
		for last, i := 3, 102; i > 3; last, i = i, i-1 {
			before, left := len(s.entries), algo.Duration(s.Now)
			s.leave(last)
			if s.Pass(5 * trip); len(s.entries) != before+1 || s.entries[before].peer != i {
				t.Fatalf("after %d come %v, want %d", last, s.entries[before:], i)
			}
			took = append(took, float64(s.entries[before].at-left)/float64(trip))
		}
		// Now and then a handoff waits for a renewal (rule 13).
		if slices.Sort(took); took[80] != trips || took[98] > trips+1 {
			t.Errorf("handoffs take %v round trips, want %g", took, trips)
		}
		if made := s.Links() - links; made > 99 {
			t.Errorf("%d links were made for 99 handoffs", made)
		}
	}
}

// Guests that ask again at once take turns, and an entry costs the same however many they are.
func TestGuestsTakeTurns(t *testing.T) {
	for _, hot := range []int{2, 3, 10, 50} {
		s := newStar(t, 200)
		count, links := s.Entered, s.Links()
		s.Entered = func(peer int, o algo.Output) {
			count(peer, o)
			s.After(trip/10, func() {
				s.leave(peer)
				s.ask(peer, whole)
			})
		}
		for i := range hot {
			s.ask(3+i, whole)
		}
		s.Pass(2 * starTTL)
		s.Sent, s.entries = 0, s.entries[len(s.entries)-1:]
		s.Pass(4 * starTTL)
		for k := 1; k < len(s.entries); k++ {
			if got := s.entries[k].peer; k >= hot && got != s.entries[k-hot].peer || got == s.entries[k-1].peer {
				t.Fatalf("%d guests: %d enters out of turn", hot, got)
			}
		}
		n := float64(len(s.entries))
		if handoff, messages := float64(4*starTTL/trip)/n-0.1, float64(s.Sent)/n; handoff > 0.55 || messages > 15 {
			t.Errorf("%d guests: a handoff takes %.2f round trips and %.1f messages", hot, handoff, messages)
		}
		if made := s.Links() - links; made > hot {
			t.Errorf("%d guests have made %d links", hot, made)
		}
	}
}

// A guest that has heard nothing for long asks with a low stamp. It still queues behind those that
// wait, wherever the token is at that moment.
func TestNewcomerQueues(t *testing.T) {
	const hot, newcomers = 10, 40
	for _, setup := range []algo.Duration{6 * trip, 0} {
		s := newStar(t, hot+newcomers)
		s.Setup = setup
		count := s.Entered
		s.Entered = func(peer int, o algo.Output) {
			count(peer, o)
			s.After(trip/10, func() {
				if s.leave(peer); peer < 3+hot {
					s.ask(peer, whole)
				}
			})
		}
		for i := range hot {
			s.ask(3+i, whole)
		}
		for i := 3 + hot; i < 3+hot+newcomers; i++ {
			s.Pass(trip*hot + trip/7)
			s.entries = s.entries[len(s.entries)-1:]
			s.ask(i, whole)
			s.Pass(2 * trip * hot)
			if place := slices.IndexFunc(s.entries, func(e entry) bool { return e.peer == i }); place < hot-1 {
				t.Errorf("links take %v: %d enters at place %d behind %d others", setup, i, place, hot)
			}
		}
	}
}

// A guest whose successor changes all the time makes few links.
func TestLinksAreRationed(t *testing.T) {
	s := newStar(t, 20)
	links := s.Links()
	s.ask(3, whole)
	s.enters(3, 1)
	for i := 4; i < 23; i++ {
		s.ask(i, whole)
		s.Pass(trip / 4)
		s.Step(i, algo.Input{Kind: algo.Cancel, Lock: "x"})
	}
	if s.Pass(starTTL); s.Links() != links+1 {
		t.Errorf("%d links were made, want 1", s.Links()-links)
	}
}

// If that goes on, it makes one link in a TTL. After a rest it makes them quickly again.
func TestLinksStayFew(t *testing.T) {
	s := newStar(t, 100)
	s.ask(3, whole)
	s.enters(3, 1)
	next := 4
	for _, phase := range []struct{ waiters, links int }{{80, 13}, {2, 2}} {
		links := s.Links()
		for range phase.waiters {
			s.ask(next, whole)
			s.Pass(starTTL / 8)
			s.Step(next, algo.Input{Kind: algo.Cancel, Lock: "x"})
			next++
		}
		if s.Pass(4 * starTTL); s.Links()-links != phase.links {
			t.Errorf("%d links were made for %d waiters, want %d", s.Links()-links, phase.waiters, phase.links)
		}
	}
}

// A writer hears through the voters when a reader leaves.
func TestWriterWaitsForUnlinkedReader(t *testing.T) {
	s := newStar(t, 10)
	s.Setup = 0
	s.ask(5, algo.Share{Take: 1, Of: algo.Many})
	s.enters(5, 1)
	s.ask(6, whole)
	s.Pass(2 * starTTL)
	s.leave(5)
	s.enters(6, 1)
}

// A CALL that the voters could not pass on is repeated with the request.
func TestCallIsRepeated(t *testing.T) {
	s := newStar(t, 10)
	s.Setup = 0
	reader := algo.Share{Take: 1, Of: algo.Many}
	for _, i := range []int{5, 1} {
		s.ask(i, reader)
		s.Pass(3 * trip)
	}
	s.leave(1)
	s.leave(5)
	turn := func(kind algo.InputKind) {
		for voter := range 3 {
			s.Step(voter, algo.Input{Kind: kind, From: "p00005"})
		}
	}
	turn(algo.Down)
	s.ask(6, whole)
	s.Pass(3 * trip)
	turn(algo.Up)
	if s.Pass(starTTL / 3); len(s.entries) != 3 {
		t.Errorf("the writer has not entered: %v", s.entries)
	}
}

// A CANCEL follows its request, so the token stays where it is.
func TestCancelFollowsRequest(t *testing.T) {
	s := newStar(t, 10)
	s.ask(5, whole)
	s.enters(5, 1)
	s.ask(6, whole)
	s.Pass(2 * trip)
	s.Step(6, algo.Input{Kind: algo.Cancel, Lock: "x"})
	s.Pass(trip)
	s.leave(5)
	if s.ask(5, whole); len(s.entries) != 2 {
		t.Error("the token has left for a request that had ended")
	}
}

// Nothing piles up for a voter that stays away.
func TestNothingIsSentToTheDead(t *testing.T) {
	r := newRun(t, 3, ttl/100)
	r.blocked[[2]int{0, 2}] = true
	r.do(sim.Step{Op: sim.Down, Peer: 0, Other: 2})
	r.wait(ttl)
	for range 3 {
		r.request(0)
		r.do(sim.Step{Op: sim.Cancel, Peer: 0})
		r.request(0)
		r.until(0, ttl)
		r.wait(ttl)
	}
	if n := r.net.Queued(0, 2); n > 0 {
		t.Errorf("%d messages wait for it", n)
	}
}
