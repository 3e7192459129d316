package voters

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/view"
)

// This file delays the stop of a voter without which the others would be no majority.

const (
	// A stop takes at most stopTime, which fits the 30 seconds that Kubernetes allows by default, or
	// stopTTLs times the TTL if that is longer: a hand-over needs two versions, and each settles for a
	// TTL. The last closeTime is left for closing the peer.
	stopTime, closeTime = 25 * time.Second, 2 * time.Second
	stopTTLs            = 3
	// leavingTurn is the longest time for which a voter that is leaving waits before a step.
	leavingTurn = 500 * time.Millisecond
	// newsTime is how long such a voter waits for another to announce that it has lost a link. It is
	// twice the longest pause between two announcements.
	newsTime = 2 * time.Second
)

// departure is when a peer has begun to stop.
type departure struct {
	deadline time.Time // for its hand-over
	version  uint64    // in force then
}

// handOverTime returns for how long a hand-over may delay a stop.
func handOverTime(ttl algo.Duration) time.Duration {
	return max(stopTime, stopTTLs*time.Duration(ttl)) - closeTime
}

// Depart tells the autopilot and the other members that this peer is about to stop. It does not wait,
// and only the first call has an effect.
func (c *Cluster) Depart() {
	_, version := c.Node.Voters()
	if c.departure.CompareAndSwap(nil, &departure{time.Now().Add(handOverTime(c.Node.TTL())), version}) {
		c.tell()
		c.Node.Notify()
	}
}

// HandOver calls Depart, and waits while the autopilot makes the other voters a majority. It returns
// at once if they are one already, or if no step can help.
func (c *Cluster) HandOver() {
	c.Depart()
	d := c.departure.Load()
	ctx, cancel := context.WithDeadline(context.Background(), d.deadline)
	defer cancel()
	news, cancelNews := context.WithTimeout(ctx, newsTime)
	defer cancelNews()
	// The peer stops in any case.
	_ = c.await(news, func(s *Survey) bool { return !s.awaitsNews() })
	_ = c.await(ctx, func(s *Survey) bool { return !s.delaysStop(d.version) })
}

// awaitsNews reports whether this peer is needed for a majority, and misses a voter that another
// still claims to reach. That voter may have stopped a moment ago, and a spare could take its vote.
func (s *Survey) awaitsNews() bool {
	disputed := len(s.votersThatAre(view.MemberDown)) > len(s.absentVoters())
	return disputed && s.decides() && 2*len(s.staying()) <= len(s.Voters()) && len(s.spares()) > 0
}

// delaysStop reports whether this peer, which has been leaving since a version, has a step to take,
// or waits for the voters of a later version to copy the records.
func (s *Survey) delaysStop(since uint64) bool {
	m, _ := s.choose()
	unsettled := func(name algo.PeerName) bool { return !s.settled(name) }
	return m.action != "" || s.changesVotes() && s.Version > since && slices.ContainsFunc(s.staying(), unsettled)
}

// handOver returns the moves of a voter that is leaving, given those that fill vacant votes. It has
// none while the others are a majority, so a reboot changes nothing.
//
// An absent voter loses its vote at once if a spare can take it. Without a spare only dead voters do,
// and only if the rest is then a majority.
func (s *Survey) handOver(votes []move, spares []algo.PeerName) []move {
	n, rest := len(s.Voters()), len(s.staying())
	if 2*rest > n {
		return nil
	}
	// The spare gets the vote a TTL later. Without time for that, the absent voter is the better hope.
	ttl := time.Duration(s.TTL)
	if s.ReplaceAfter == 0 || s.StopsIn < ttl+ttl/100+2*leavingTurn {
		return votes
	}
	gone, spare := slices.Concat(s.votersThatAre(view.MemberWiped), s.absentVoters()), s.firstPresent(spares, 0)
	if spare == "" {
		gone = slices.DeleteFunc(gone, func(name algo.PeerName) bool { return !s.Peers[name].Up && !s.Dead(name) })
	}
	if spare == "" && (rest < 2 || 2*rest <= n-len(gone)) {
		return votes
	}
	for _, name := range gone {
		reason := fmt.Sprintf("%s is stopping, and %s is missing", s.Self, name)
		votes = append(votes, move{action: view.StepRemove, member: name, spare: spare, reason: reason})
	}
	return votes
}
