package wording

import (
	"testing"
	"time"
)

func TestWording(t *testing.T) {
	t.Parallel()
	abc := []string{"a", "b", "c"}
	for _, c := range []struct{ got, want string }{
		{Count(0, "peer"), "0 peers"},
		{Count(1, "entry"), "1 entry"},
		{Count(2, "entry"), "2 entries"},
		{List(nil), ""},
		{List(abc[:1]), "a"},
		{Some(abc, 3), "a, b and c"},
		{Some(abc, 2), "a, b and 1 more"},
		{Cut("äöü", 3), "äöü"},
		{Cut("äöü", 2), "ä…"},
		{Cut("a", 0), "…"},
		{Milliseconds(1250 * time.Microsecond), "1.25 ms"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}
