package board

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/view"
)

// A leader is told once, and again when another one leads or its peer falls silent.
func TestTellLeader(t *testing.T) {
	t.Parallel()
	var told []string
	see := TellLeader("x", func(h view.Holder) error {
		told = append(told, fmt.Sprintf("%s%d%v", h.Peer, h.Token, h.Silent))
		return nil
	})
	at := time.Unix(1000, 0)
	for _, l := range []view.Lock{
		{Name: "x"},
		{Name: "x", Waiters: []view.Waiter{{Peer: "a"}}},
		{Name: "x", Holder: &view.Holder{Peer: "a", Token: 1, Since: at}},
		{Name: "x", Holder: &view.Holder{Peer: "a", Token: 1, Since: at.Add(1), Deadline: at}},
		{Name: "x", Holder: &view.Holder{Peer: "a", Token: 1, Silent: true}},
		{Name: "x", Holder: &view.Holder{Peer: "b", Token: 2}},
		{Name: "y", Holder: &view.Holder{Peer: "c", Token: 3}},
	} {
		if err := see(view.View{Locks: []view.Lock{l}}); err != nil {
			t.Fatal(err)
		}
	}
	if want := "0false a1false a1true b2false 0false"; strings.Join(told, " ") != want {
		t.Errorf("told %q, want %q", told, want)
	}
}
