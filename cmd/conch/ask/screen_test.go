package ask

import (
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/view"
)

// Whoever watches locks through a pipe is told of new holders and waiters, and not of time
// that passes. A terminal shows the last state in place.
func TestScreen(t *testing.T) {
	t.Parallel()
	now := time.Now()
	seen := func(token uint64, after time.Duration, waitsFor ...string) *view.View {
		return &view.View{At: now.Add(after), Locks: []view.Lock{{
			Name: "x", Holder: &view.Holder{Peer: "a", Token: token, Since: now, Deadline: now.Add(after + time.Second)},
			Waiters: []view.Waiter{{Peer: "b", Since: now, WaitsFor: waitsFor}},
		}}}
	}
	for _, terminal := range []bool{false, true} {
		var out strings.Builder
		s := &screen{out: &out, terminal: terminal}
		for _, v := range []*view.View{seen(1, 0, "a"), seen(1, time.Minute), seen(2, time.Minute)} {
			var key, text strings.Builder
			show.Why(&key, still(v), "x", nil)
			show.Why(&text, v, "x", nil)
			s.show(key.String(), text.String())
		}
		if n := strings.Count(out.String(), "  token  "); !terminal && n != 2 || terminal && (n != 3 || strings.Count(out.String(), "\x1b[H") != 3) {
			t.Errorf("terminal: %v; it shows\n%s", terminal, out.String())
		}
	}
}
