package node

import (
	"testing"
	"time"
)

// paced is a link that notes how it was flushed.
type paced struct {
	Link
	pace Pace
}

func (l *paced) Flush(pace Pace) { l.pace = pace }

// Messages are gathered only while another request is under way. One that has waited for long,
// like a candidate's for the lead, slows nothing down.
func TestPace(t *testing.T) {
	now := time.Now()
	for name, c := range map[string]struct {
		other *lock
		more  bool
		want  Pace
	}{
		"one lock":             {nil, false, Now},
		"a short hold":         {nil, true, Soon},
		"another request":      {&lock{open: true, requested: now}, true, Gathered},
		"one that was granted": {&lock{requested: now}, false, Now},
		"one that has waited":  {&lock{open: true, requested: now.Add(-time.Second)}, false, Now},
	} {
		l := &paced{pace: 99}
		n := &Node{at: now, more: c.more, recent: [2]*lock{c.other}, queued: []Link{l}}
		n.mu.Lock()
		n.unlock()
		if l.pace != c.want {
			t.Errorf("%s: the pace is %d, want %d", name, l.pace, c.want)
		}
	}
}
