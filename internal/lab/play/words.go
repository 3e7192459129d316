package play

import (
	"fmt"
	"slices"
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
