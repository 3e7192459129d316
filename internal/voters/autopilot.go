package voters

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/age"
	"github.com/conchlock/conch/internal/records"
	"github.com/conchlock/conch/view"
)

const (
	// steadyTime is how long a spare must have been connected before a voter loses its vote to it.
	// When a partition heals, the spare may be back a moment before a voter that is healthy.
	steadyTime = 30 * time.Second
	// longestPause bounds the time between two attempts at a change that fails.
	longestPause = 5 * time.Minute
)

// autopilot decides on the automatic changes of a cluster that pins keys. It is a pure state
// machine, and its zero value is ready for use.
//
// Every voter has one. They need no leader, since each step names its base version and needs a
// majority. All times begin anew when this peer starts, gets its vote or regains a majority, so a
// voter is never blamed for what this peer could not see.
type autopilot struct {
	down      map[algo.PeerName]time.Time // since when each voter is down
	connected map[algo.PeerName]time.Time // since when each spare is connected
	even      time.Time                   // since when the number of voters is even

	action view.StepAction // of the step that is wanted
	due    time.Time       // when this peer proposes it; zero until the voters are ready for it
	pause  time.Duration   // between the last two attempts
}

// move is an automatic change of one vote.
type move struct {
	action view.StepAction // StepVote, StepRemove or StepFinish; "" for no change
	member algo.PeerName
	spare  algo.PeerName // It has to be ready for a vote first. It may be empty.
	reason string
}

// next is told each change of the survey. It returns a step that is to be proposed now and the
// reason for it, or nil. If ticks is true, the answer may change merely because time passes.
func (a *autopilot) next(s *Survey, now time.Time) (step *Step, reason string, ticks bool) {
	if !s.PinsKeys() || !s.votes() || s.changeable() != nil {
		*a = autopilot{}
		return nil, "", false
	}
	a.observe(s, now)
	m := a.choose(s, now)
	if m.action != a.action {
		a.action, a.due, a.pause = m.action, time.Time{}, 0
	}
	ticks = m.action != "" || len(a.down) > 0 || !a.even.IsZero()
	if m.action == "" || s.unsettled(Step{}) != "" || m.spare != "" && !s.settled(m.spare) {
		return nil, "", ticks
	}
	ttl := time.Duration(s.TTL)
	if a.due.IsZero() { // An operator's next step comes first, and then the voters by name.
		a.due = now.Add(ttl/4 + time.Duration(slices.Index(s.Voters(), s.Self))*ttl)
	}
	if now.Before(a.due) {
		return nil, "", true
	}
	a.pause = min(max(2*a.pause, 2*ttl), longestPause)
	a.due = now.Add(a.pause)
	return m.step(s), m.reason, true
}

// done is told that the last step has come into force.
func (a *autopilot) done() { a.action = "" }

// observe brings the times up to date.
func (a *autopilot) observe(s *Survey, now time.Time) {
	since := func(before map[algo.PeerName]time.Time, names []algo.PeerName) map[algo.PeerName]time.Time {
		times := make(map[algo.PeerName]time.Time, len(names))
		for _, name := range names {
			times[name] = cmp.Or(before[name], now)
		}
		return times
	}
	a.down, a.connected = since(a.down, s.votersThatAre(view.MemberDown)), since(a.connected, s.spares())
	if a.even = cmp.Or(a.even, now); len(s.Voters())%2 == 1 {
		a.even = time.Time{}
	}
}

// choose returns the change that is wanted now. Votes come and go in pairs, because an even number
// of voters survives no more failures than the odd number below it.
func (a *autopilot) choose(s *Survey, now time.Time) move {
	n, want, delay := len(s.Voters()), int(s.WantVoters), time.Duration(s.ReplaceAfter)
	even, healthy := n%2 == 0, len(s.working()) == n
	spares, wiped := a.spares(s), s.votersThatAre(view.MemberWiped)
	dead := slices.DeleteFunc(s.Voters(), func(name algo.PeerName) bool { return !lasted(a.down[name], now, delay) })
	steady := slices.DeleteFunc(slices.Clone(spares), func(name algo.PeerName) bool { return !lasted(a.connected[name], now, min(steadyTime, delay)) })
	owed := slices.ContainsFunc(spares, s.rejoined)
	// Only the first voter begins a pair or gives one up. Over broken links, voters see different spares,
	// and two of them would undo each other's steps for ever.
	first := s.Voters()[0] == s.Self
	switch {
	case even && len(spares) > 0 && (n < want || owed), n < want && first && healthy && len(spares) >= 2:
		return move{view.StepVote, spares[0], spares[0], fmt.Sprintf("the cluster has %d of %d voters", n, max(want, n+1))}
	case delay > 0 && len(wiped) > 0:
		return move{view.StepRemove, wiped[0], "", fmt.Sprintf("%s has lost its state directory", wiped[0])}
	case len(dead) > 0 && even:
		return move{view.StepRemove, dead[0], "", fmt.Sprintf("%s has been down for %s, and the number of voters is even", dead[0], age.Exact(delay))}
	case len(dead) > 0 && len(steady) > 0:
		reason := fmt.Sprintf("%s has been down for %s, and the spare %s is connected", dead[0], age.Exact(delay), steady[0])
		if n > want { // The first rule does not make up for a vote that was added by hand.
			return move{view.StepVote, steady[0], steady[0], reason}
		}
		return move{view.StepRemove, dead[0], steady[0], reason}
	case (first || n > want) && healthy && lasted(a.even, now, delay):
		return move{view.StepRemove, s.Voters()[n-1], "", fmt.Sprintf("the cluster has had %d voters for %s, and %d survive as many failures", n, age.Exact(delay), n-1)}
	case s.undecided():
		return move{action: view.StepFinish, reason: fmt.Sprintf("version %d was left undecided", s.Version+1)}
	}
	return move{}
}

// lasted reports whether something that began at since has lasted for d. That is never so if either
// of them is zero.
func lasted(since, now time.Time, d time.Duration) bool {
	return !since.IsZero() && d > 0 && now.Sub(since) >= d
}

// spares returns the spares, best first: those that are ready for a vote, then those that have
// rejoined, then those that have been connected longest. So one that has just lost its vote is last.
func (a *autopilot) spares(s *Survey) []algo.PeerName {
	first := func(x, y bool) int {
		switch {
		case x == y:
			return 0
		case x:
			return -1
		}
		return 1
	}
	return slices.SortedStableFunc(slices.Values(s.spares()), func(x, y algo.PeerName) int {
		return cmp.Or(first(s.settled(x), s.settled(y)), first(s.rejoined(x), s.rejoined(y)), a.connected[x].Compare(a.connected[y]))
	})
}

// step returns the step that makes a move, or nil if that would cost the majority.
func (m move) step(s *Survey) *Step {
	p := &planner{Survey: *s}
	switch member, _ := s.Member(m.member); m.action {
	case view.StepVote:
		p.step(m.action, m.member, promote(s.Configuration, m.member, s.Peers[m.member].ID), fmt.Sprintf("%s gets a vote", m.member))
	case view.StepRemove:
		member.Votes, member.ID, member.Rejoined = false, 0, s.state(member) == view.MemberWiped
		p.step(m.action, m.member, with(s.Configuration, member), fmt.Sprintf("%s loses its vote", m.member))
	default:
		p.finish()
	}
	if p.err != nil {
		return nil
	}
	return &p.steps[0]
}

// Autopilot makes the automatic changes of a cluster that pins keys, until the node ends. It writes
// each to the log and the audit log, with its reason.
func (c *Cluster) Autopilot() {
	var announces sync.WaitGroup
	defer announces.Wait()
	announces.Go(c.announce)
	var pilot autopilot
	for c.Node.Err() == nil {
		changed, s := c.Node.PeersChanged(), c.Survey()
		step, reason, ticks := pilot.next(s, time.Now())
		if step != nil {
			ctx, cancel := context.WithTimeout(context.Background(), 2*time.Duration(s.TTL))
			if chosen, _ := c.propose(ctx, s, *step, records.Author{By: "autopilot", Reason: reason}, func(view.Step) {}); chosen { // It logs a failure.
				pilot.done()
			}
			cancel()
			continue
		}
		var tick <-chan time.Time
		if ticks {
			tick = time.After(min(time.Duration(s.TTL)/4, time.Second))
		}
		select {
		case <-changed:
		case <-tick:
		case <-c.Node.Done():
		}
	}
}

// warnings says what the automatic changes are about to do, or why they cannot help.
func (s *Survey) warnings() (list []string) {
	if !s.PinsKeys() || s.survives(s.Configuration) < 0 {
		return nil
	}
	add := func(format string, args ...any) { list = append(list, fmt.Sprintf(format, args...)) }
	n, delay := len(s.Voters()), time.Duration(s.ReplaceAfter)
	// A member without a vote does not know whether the others without one are up.
	spares := len(slices.DeleteFunc(s.candidates(), func(name algo.PeerName) bool { return !s.Peers[name].Up && !s.Peers[name].Unlinked }))
	for _, name := range s.votersThatAre(view.MemberDown) {
		switch {
		case spares == 0:
			add("there is no spare to take the vote of %s: bring it back, or add a machine with conch invite", name)
		case delay == 0:
			add("replace-after is off, so %s keeps its vote: bring it back, or use conch voters replace", name)
		default:
			add("a spare takes the vote of %s once it has been down for %s", name, age.Exact(delay))
		}
		spares = max(0, spares-1)
	}
	if n < int(s.WantVoters) && spares < 1+n%2 {
		add("the cluster has only %d of its %d voters: add machines with conch invite", n, s.WantVoters)
	}
	if n%2 == 0 && delay > 0 && (spares == 0 || n > int(s.WantVoters)) {
		add("%d voters survive no more failures than %d, so one gives up its vote after %s", n, n-1, age.Exact(delay))
	}
	return list
}

// votersThatAre lists the voters that are in a state.
func (s *Survey) votersThatAre(state view.MemberState) (names []algo.PeerName) {
	for _, m := range s.Members {
		if m.Votes && s.state(m) == state {
			names = append(names, m.Name)
		}
	}
	return names
}

// working lists the voters that are up and have their directories.
func (s *Survey) working() []algo.PeerName { return s.votersThatAre(view.MemberUp) }

func (s *Survey) rejoined(name algo.PeerName) bool {
	m, _ := s.Member(name)
	return m.Rejoined
}
