package report

import (
	"fmt"

	"github.com/conchlock/conch/internal/lab/report/document"
)

// messages lists the kinds of messages of the run, each with its first example.
func (r *run) messages(d *draft) {
	d.heading(2, r.id("messages"), "Messages, with the first example of each")
	if len(r.lock.kinds) == 0 {
		text := "No message about the lock was sent: with one peer there is nobody to ask."
		if len(r.peers) > 1 {
			text = "No message about the lock was sent."
		}
		d.paragraph(text)
		return
	}
	t := document.Table{
		Head:    cells("message", "how many", "first", "sent because", "sent, received"),
		Columns: []document.Column{document.Left, document.Right},
		ID:      r.id("kinds"), Caption: say("Messages about lock ", quote(r.lock.name), ". Upkeep is what no entry needs, such as renewals of a lease."),
	}
	for _, k := range r.lock.kinds {
		many := fmt.Sprint(k.count)
		switch {
		case k.upkeep == k.count:
			many += ", upkeep"
		case k.upkeep > 0:
			many += fmt.Sprintf(", %d upkeep", k.upkeep)
		}
		where := say(r.line(k.sent, true))
		if k.handed.Line > 0 {
			where = append(where, say(", ", r.line(k.handed, false))...)
		}
		t.Rows = append(t.Rows, cells(mono(k.name), many, fmt.Sprintf("%s to %s", k.from, k.to), k.reason, where))
	}
	d.add(t)
}
