package service

import (
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// A view of a large cluster fits into what clients take, and says how much it leaves out.
func TestLargeViewFits(t *testing.T) {
	t.Parallel()
	text := strings.Repeat("x", 200)
	for _, tt := range []struct{ locks, waiters int }{{1, 1 << 16}, {1000, 20}, {1 << 16, 0}, {3, 3}} {
		v := &conchv1.View{Peer: "a"}
		for i := range tt.locks {
			l := &conchv1.Lock{Name: fmt.Sprint(i), Holder: &conchv1.Holder{Peer: "a", Label: text}}
			for range tt.waiters {
				l.Waiters = append(l.Waiters, &conchv1.Waiter{Peer: "a", Label: text, Trace: text})
			}
			v.Locks = append(v.Locks, l)
		}
		before := proto.Size(v)
		fit(v, maxView)
		size := proto.Size(v)
		if size > maxView || size < min(before, maxView/4) {
			t.Errorf("%+v: %d bytes of %d", tt, size, before)
		}
		if n := len(v.Locks) + int(v.More); n != tt.locks || len(v.Locks) == 0 {
			t.Errorf("%+v: %d locks, and %d more", tt, len(v.Locks), v.More)
		}
		for _, l := range v.Locks {
			if n := len(l.Waiters) + int(l.More); n != tt.waiters {
				t.Fatalf("%+v: %d waiters, and %d more", tt, len(l.Waiters), l.More)
			}
		}
	}
}
