package play

import (
	"strings"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/lab/sim"
)

// maxListed is the number of messages up to which every frame lists them. Beyond it a frame
// says what has changed, so that the size of a run grows with its steps, not with their square.
const maxListed = 50

// Change is how the messages of a frame differ from those of the frame before.
type Change struct {
	Gone []int     `json:"gone,omitempty"` // These have arrived or are lost.
	Sent []Message `json:"sent,omitempty"`
	Late []Link    `json:"late,omitempty"` // All messages on these links are late, and no others.
}

// list adds the messages on their way to the frame of step at. First says that the reader of
// the frame may not have the one before.
func (f *Frame) list(w *world, at int, gone []int, first bool) {
	under := w.net.Underway(nil)
	if first || len(under) <= maxListed {
		f.Messages = make([]Message, len(under))
		for i, u := range under {
			f.Messages[i] = w.message(u)
		}
		return
	}
	f.Messages, f.Change = nil, &Change{Gone: gone}
	for _, u := range under {
		if w.sent[u.ID].step == at {
			f.Change.Sent = append(f.Change.Sent, w.message(u))
		}
	}
	for i, l := range w.links {
		if l.late {
			f.Change.Late = append(f.Change.Late, Link{From: i / w.Peers, To: i % w.Peers})
		}
	}
}

func (w *world) message(u sim.Underway) Message {
	l := w.sent[u.ID]
	return Message{ID: l.id, From: u.From, To: u.To, Kind: u.Message.Kind(), Says: says(u.Message), Why: l.why,
		Time: uint64(u.Time), Sent: l.step, Upkeep: l.upkeep, Late: w.link(u.From, u.To).late}
}

// says writes the fields of a message.
func says(m algo.Message) string {
	var said []string
	for _, f := range m.AppendFields(nil) {
		said = append(said, f.Key+" "+f.Value)
	}
	return strings.Join(said, ", ")
}
