package voters

import "testing"

func TestBlocked(t *testing.T) {
	for _, c := range []struct {
		members string
		change  func(*Survey)
		want    string
	}{
		{"a b c-", asItIs, ""},
		{"a* b c", asItIs, ""}, // It is not ready, but gets locks with the votes of the others.
		{"a b- c- d?-", asItIs, "no majority: b and c are down"},
		{"a b- c*", asItIs, "no majority: b is down; c has a new state directory and cannot vote"},
		{"a b c-", bAbstains, "no majority: c is down; b is starting, and can vote in 1s"},
		{"a b- c- d- e- f- g-", asItIs, "no majority: b, c, d, e, f and 1 more are down"},
		{"a b c-", classic, "this algorithm needs every peer: c is down"},
	} {
		s := surveyOf(c.members)
		c.change(&s)
		if got := s.Blocked(); got != c.want {
			t.Errorf("%s: got %q, want %q", c.members, got, c.want)
		}
	}
}
