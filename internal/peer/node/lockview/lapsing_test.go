package lockview

import "testing"

// A watch of 0.15 drops every missing holder of a peer that reports LetGoDead, and keeps it otherwise.
func TestDeadSharerDoesNotMakeAMovingOneDead(t *testing.T) {
	t.Parallel()
	dead := LooseHold{Token: 7, Dead: true}
	for name, c := range map[string]struct {
		loose []LooseHold
		dead  bool
	}{
		"it is alone":         {[]LooseHold{dead}, true},
		"another was let go":  {[]LooseHold{dead, {Token: 8}}, false},
		"another was resumed": {[]LooseHold{dead, {Token: 8, Moved: true}}, false},
	} {
		var state LockState
		describeLoose(&state, c.loose)
		if state.LetGoDead != c.dead {
			t.Errorf("%s: the state is %+v", name, state)
		}
	}
}
