package play

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/lab/sim"
)

// sentence says what a step was. It is asked after the step.
func (w *world) sentence(s Step, e sim.Event) string {
	about := []any{name(s.Peer), name(s.Other)}[:ops[s.Op].peers]
	switch s.Op {
	case Deliver:
		about = append(about, e.Input.Message.Kind())
	case Pass:
		about = append(about, time.Duration(e.Step.Time).Round(time.Millisecond))
	case Write:
		token := w.peers[s.Peer].token
		if !w.resource.ok {
			return fmt.Sprintf("%s writes with fencing token %d. The resource has seen %d, and refuses.", name(s.Peer), token, w.resource.token)
		}
		about = append(about, token)
	}
	return fmt.Sprintf(ops[s.Op].sentence, about...)
}

// describe says where a peer stands now.
func (w *world) describe(i int, s sim.Standing) string {
	p := w.peers[i]
	inside, holds := w.net.Inside(i, 0), w.holds(i)
	switch {
	case p.condition == dead && holds && w.leases:
		return fmt.Sprintf("It died inside. Its lease ends in %s.", seconds(s.Left))
	case p.condition == dead && holds:
		return "It died inside, and nobody can know whether it will come back."
	case p.condition == dead && inside:
		return "It died inside. Its lease has ended."
	case p.condition == dead:
		return "It is dead."

	case p.condition == paused && inside && !holds:
		return "It is paused, and believes that it is inside. Its lease has ended."
	case p.condition == paused:
		return "It is paused, and does nothing at all."

	case holds && p.shares:
		return fmt.Sprintf("It is inside with fencing token %d, and shares the lock.", p.token)
	case holds:
		return fmt.Sprintf("It is inside with fencing token %d.", p.token)
	case inside:
		return "It believes that it is inside, but its lease has ended."
	case w.net.Wants(i, 0) && w.leases:
		return w.whyWaitsWithLeases(i, s)
	case w.net.Wants(i, 0):
		return w.whyWaits(i, s.WaitsFor)
	case s.Outlived > 0:
		return fmt.Sprintf("Programs that it served before it died may still believe that they are inside, for %s.", seconds(s.Outlived))
	}
	return "It does not want the lock."
}

// whyWaits says for whom a peer waits, and what is in its way at the first of these where that is known.
func (w *world) whyWaits(i int, whom []algo.PeerName) string {
	if len(whom) == 0 {
		return "It waits."
	}

	text := "It waits for " + list(whom) + "."
	for _, p := range whom {
		if why := w.obstacle(number(p), i); why != "" {
			return fmt.Sprintf("%s %s %s.", text, p, why)
		}
	}
	return text
}

// whyWaitsWithLeases says what a waiter of relay knows, and then how things are. The token moves
// from holder to holder without telling the waiters, so the two often differ.
func (w *world) whyWaitsWithLeases(i int, s sim.Standing) string {
	var said []string
	if reached := w.reached(i); 2*reached <= w.Peers {
		said = append(said, fmt.Sprintf("It has no majority: it reaches %d of %d peers, counting itself.", reached, w.Peers))
	}

	followsVote := slices.Equal(s.WaitsFor, []algo.PeerName{s.Lent})
	switch {
	case len(s.WaitsFor) == 0:
		said = append(said, "It waits until time has passed.")
	case followsVote && s.Lent == w.peers[i].elected:
		said = append(said, fmt.Sprintf("It waits, and has voted for %s.", s.Lent))
	case followsVote:
		said = append(said, fmt.Sprintf("It last knew the token at %s.", s.Lent))
	default:
		said = append(said, "It waits for "+list(s.WaitsFor)+".")
	}

	if inside := w.holders(); len(inside) == 1 {
		said = append(said, list(inside)+" is inside.")
	} else if len(inside) > 1 {
		said = append(said, list(inside)+" are inside.")
	}
	if w.tokenTo != "" {
		said = append(said, fmt.Sprintf("The token is on its way to %s.", w.tokenTo))
	}
	for _, p := range s.WaitsFor {
		if j := number(p); !w.runs(j) {
			said = append(said, fmt.Sprintf("%s %s.", p, w.obstacle(j, i)))
			break
		}
	}
	return strings.Join(said, " ")
}

// reached counts the peers that a running peer can talk to, itself included.
func (w *world) reached(i int) (count int) {
	for j := range w.peers {
		if w.talks(i, j) {
			count++
		}
	}
	return count
}

// obstacle says how peer j is in the way of peer i, to follow j's name. It may be empty.
func (w *world) obstacle(j, i int) string {
	switch {
	case !w.runs(j):
		return "is " + w.peers[j].condition.String()
	case w.holds(j):
		return "is inside"
	}
	return w.peers[j].precedes[i]
}

// told says what a peer did in a step, and why. What it sends to several peers for one
// reason is one line.
func told(outputs []algo.Output) []string {
	var lines []string
	for k, o := range outputs {
		why := o.Why.String()
		switch o.Kind {
		case algo.Send:
			same := func(p algo.Output) bool {
				return p.Kind == algo.Send && p.Message.Kind() == o.Message.Kind() && p.Why == o.Why
			}
			if slices.ContainsFunc(outputs[:k], same) {
				continue
			}
			var to []algo.PeerName
			for _, p := range outputs[k:] {
				if same(p) {
					to = append(to, p.To)
				}
			}
			lines = append(lines, fmt.Sprintf("sends %s to %s: %s", o.Message.Kind(), list(to), why))
		case algo.Enter:
			lines = append(lines, fmt.Sprintf("enters with fencing token %d: %s", o.Token, why))
		case algo.Extend:
			lines = append(lines, "may stay longer: "+why)
		case algo.Lost:
			lines = append(lines, "is no longer inside: "+why)
		case algo.Note:
			lines = append(lines, why)
		}
	}
	return lines
}
