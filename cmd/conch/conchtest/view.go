package conchtest

import (
	"time"

	"github.com/conchlock/conch/view"
)

// Noon returns the time of View.
func Noon() time.Time { return time.Date(2026, 11, 28, 12, 0, 0, 0, time.UTC) }

// View returns a view with everything in it.
func View() *view.View {
	return &view.View{
		Peer: "a", At: Noon(), More: 2,
		Locks: []view.Lock{
			{Name: "free", Waiters: []view.Waiter{{Peer: "c", Since: Noon().Add(-time.Second), WaitsFor: []string{"a", "b"}}}},
			{
				Name:   "held",
				Holder: &view.Holder{Peer: "b", Token: 7, Label: "root@b: ./job", Since: Noon().Add(-90 * time.Second), Deadline: Noon().Add(4100 * time.Millisecond)},
				Waiters: []view.Waiter{
					{Peer: "a", Label: "first", Since: Noon().Add(-time.Minute), WaitsFor: []string{"b"}},
					{Peer: "b", Label: "second", Since: Noon().Add(-time.Hour)},
					{Peer: "a", Label: "third", Since: Noon()},
				},
				More: 5,
			},
			{Name: "lent", Lent: &view.Lent{Peer: "d", Until: Noon().Add(3 * time.Second)}},
			{Name: "old", Holder: &view.Holder{Peer: "d", Token: 8, Since: Noon(), Silent: true}},
			{Name: "told", Holder: &view.Holder{Peer: "a", Token: 9, Since: Noon(), Deadline: Noon().Add(time.Second), Ended: "the hold is lost: me forced an unlock: why"}},
		},
		Silent: []view.Silent{{Peer: "d", Reason: "connection refused", Since: Noon().Add(-3 * time.Minute)}},
	}
}
