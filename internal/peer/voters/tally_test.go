package voters

import "testing"

// A voter with several faults is still only one voter.
func TestVoterIsDiscountedOnce(t *testing.T) {
	for _, c := range []struct {
		members  string
		survives int
	}{
		{"a b c; b/c", 0},
		{"a b c d e; b/c c/d c/e", 1},
	} {
		s := surveyWith(c.members)
		blank := s.Peers["c"]
		blank.Blank = true
		s.Marked, s.Peers["c"] = true, blank

		if h := s.Health(); !h.Ready || !h.Majority || h.Survives != c.survives || s.Blocked() != "" {
			t.Errorf("%s: blocked by %q, and the health is %#v", c.members, s.Blocked(), h)
		}
	}
}
