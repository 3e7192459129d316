package show

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/conchlock/conch/view"
)

func TestStatusIsShortenedOnlyInATerminal(t *testing.T) {
	t.Parallel()
	var v view.View
	for i := range mostLocks + 5 {
		v.Locks = append(v.Locks, view.Lock{Name: fmt.Sprint("item/", i), Holder: &view.Holder{Peer: "a"}})
	}
	var text strings.Builder
	for want, out := range map[int]io.Writer{len(v.Locks): Fit(&text), mostLocks: &fitted{out: &text, width: 100}} {
		text.Reset()
		if err := Status(out, new(view.Status), &v); err != nil || strings.Count(text.String(), "item/") != want {
			t.Errorf("want %d locks, got %v:\n%s", want, err, &text)
		}
	}
}
