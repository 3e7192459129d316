package failover

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// simulate runs random faults. Then it leaves one peer healthy, and demands that the client finds it.
// Finally the client's peer fails while all others are healthy, which must cost no hold with a ticket.
func simulate(t *testing.T, seed uint64) []byte {
	random := rand.New(rand.NewPCG(seed, 0))
	s := &sim{
		T: t, random: random, machine: New(), wake: Never, brief: seed%5 == 4,
		term:  []Time{5 * time.Second, time.Second, 5 * time.Second, 30 * time.Second}[seed%4],
		addrs: [][]string{{"a", "b", "c"}, {"balancer"}, {"unix:a", "b"}}[seed%3],
		peers: map[string]*simPeer{"a": {}, "b": {}, "c": {}}, sessions: map[int]*simSession{}, holds: map[int]*simHold{},
		aborted: map[int]bool{}, dials: map[string]Time{}, handshakes: map[string]Time{},
	}
	s.peers["unix:a"] = s.peers["a"]
	peers := []*simPeer{s.peers["a"], s.peers["b"], s.peers["c"]}
	if seed%2 == 0 {
		peers[0].grace = s.term / 5
	}
	peers[1].denies = seed%6 == 0 // The client then knows three peers, so a hold has another choice.
	s.step(Event{Kind: Want})
	for range 24 {
		s.run(Time(random.IntN(int(s.term/time.Millisecond)/3)) * time.Millisecond)
		switch random.IntN(6) {
		case 0, 1:
			s.lock()
		case 2:
			s.endHold()
		case 3:
			s.set(peers[random.IntN(3)], healthy)
		default:
			s.set(peers[random.IntN(3)], condition(random.IntN(int(conditions))))
		}
	}
	s.set(peers[1], healthy)
	for end := s.now + 20*s.term; !s.served(); s.run(s.term / 10) {
		if s.now > end {
			t.Fatal("the client has not found the healthy peer")
		}
	}
	s.failOnce(peers)
	if seed%4 == 0 {
		s.freeze(peers)
	}
	if seed%4 == 1 {
		s.unlockAtStop(peers)
	}
	if seed%4 == 2 {
		s.moveInCrowd(peers)
	}
	if seed%4 == 3 { // With the longest term, minutes take few steps.
		s.leaveOverloaded(peers)
	}
	return s.record
}

// freeze stops an idle program between two keep-alives. Meanwhile its session ends, and a NAT forgets
// its connection. The next request must not wait for a keep-alive to be overdue.
func (s *sim) freeze(peers []*simPeer) {
	s.start(peers, 0)
	for s.machine.current.call != 0 {
		s.run(s.term / 50)
	}

	frozen, at := 4*s.term, s.sessions[s.current]
	at.gone = true
	at.peer.epoch++
	s.now += frozen
	for i := range s.timers {
		s.timers[i].at += frozen
	}

	s.step(Event{Kind: Requested, Session: s.current}) // It comes before the tick, since timers have stood still.
	if s.run(s.term / 5); !s.served() {
		s.Fatalf("at %s, the client still relies on the connection that it had before the freeze", s.now)
	}
}

// unlockAtStop unlocks a hold whose peer has just begun to stop, and never answers the Release. The hold
// must move, but not before that answer is overdue.
func (s *sim) unlockAtStop(peers []*simPeer) {
	s.start(peers, 0)
	s.lock()
	s.run(s.term / 2)
	h := s.holds[s.lastHold]
	if h == nil || !h.ticket || s.addrs[0] == "balancer" {
		return
	}

	first := h.move
	s.set(s.sessions[s.current].peer, stopping)
	s.step(Event{Kind: Stopping, Session: s.current})
	s.step(Event{Kind: Unlock, Hold: s.lastHold})
	if s.run(s.machine.gap() - 1); h.move != first {
		s.Fatalf("at %s, a move has overtaken the release of hold %d", s.now, s.lastHold)
	}
	if s.run(s.term / 4); h.move == first {
		s.Fatalf("at %s, hold %d still waits for its stopping peer", s.now, s.lastHold)
	}
}

// moveInCrowd crashes a peer with many clients, while the next one hangs and the third is healthy.
func (s *sim) moveInCrowd(peers []*simPeer) {
	s.start(peers, s.term/5)
	s.lock()
	s.run(s.term / 2)
	h, first := s.holds[s.lastHold], slices.Index(peers, s.sessions[s.current].peer)
	if !h.ticket || len(s.addrs) < 3 {
		return
	}
	s.set(peers[(first+1)%3], hung)
	s.set(peers[first], crashed)
	if s.run(3 * s.term / 2); h.over || h.until <= s.now {
		s.Fatalf("at %s, hold %d is lost: %+v", s.now, s.lastHold, h)
	}
}

// start heals all peers and drops all holds.
func (s *sim) start(peers []*simPeer, grace Time) {
	for _, p := range peers {
		p.grace, p.denies = grace, false
		s.set(p, healthy)
	}
	clear(s.holds)
	for id := range s.lastHold {
		s.step(Event{Kind: Forget, Hold: id + 1})
	}
	s.run(2 * s.term)
}

// leaveOverloaded lets the client's peer refuse requests. The client must stay while it holds a lock,
// and leave when it holds none. A waiting request only delays that.
func (s *sim) leaveOverloaded(peers []*simPeer) {
	s.steady = true // A late renewal would be another reason to leave.
	s.start(peers, 0)
	full := s.sessions[s.current].peer
	refuse := func() {
		s.step(Event{Kind: Overloaded, Session: s.current})
		s.run(spareTime / 6)
	}
	s.lock()
	if refuse(); s.sessions[s.current].peer != full {
		s.Fatalf("at %s, a hold has left an overloaded peer", s.now)
	}
	s.step(Event{Kind: Forget, Hold: s.lastHold})
	delete(s.holds, s.lastHold)
	if s.random.IntN(2) == 0 {
		s.step(Event{Kind: Requested, Session: s.current})
	}
	for end := s.now + 20*spareTime; s.sessions[s.current].peer == full; refuse() {
		if s.now > end {
			s.Fatalf("at %s, the client is still at the overloaded peer", s.now)
		}
	}
}

func (s *sim) served() bool {
	at := s.sessions[s.current]
	return at != nil && !at.gone && at.peer.condition == healthy && at.epoch == at.peer.epoch
}

func (s *sim) failOnce(peers []*simPeer) {
	for _, p := range peers {
		p.grace = 0
		s.set(p, healthy)
	}
	s.run(s.term)
	s.lock()
	s.after(time.Millisecond, s.lock)
	s.run(s.term / 2)
	h := s.holds[s.lastHold]
	if h == nil || !h.ticket || h.over || h.forced || h.until < s.now || s.addrs[0] == "balancer" {
		return
	}
	s.set(s.sessions[s.current].peer, condition(1+s.random.IntN(int(conditions)-1)))
	if s.run(3 * s.term / 2); h.over || h.until <= s.now {
		s.Fatalf("at %s, hold %d is lost: %+v", s.now, s.lastHold, h)
	}
}
