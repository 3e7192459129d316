package voters

import (
	"fmt"
	"strings"
	"testing"
)

func TestWantedNumber(t *testing.T) {
	for _, c := range []struct {
		members string
		change  Change
		want    string
	}{
		{"a b c d?", Change{Count: 5}, "5: a b c d?"},
		{"a b c", Change{Count: 3}, ""},
		{"a b c; want=5", Change{Count: 3}, "3: a b c"},
		{"a b- c d e; want=5 acd=x e=y", Change{Count: 3}, "3: a b? c d e; 3: a b? c d? e"},
		{"a b c d e f g", Change{Count: 3}, "5: a b c d e f g?; 5: a b c d e f? g?; 3: a b c d e? f? g?; 3: a b c d? e? f? g?"},
		{"a b c d?", Change{Add: "d"}, "5: a b c d"},
		{"a b c d; want=5", Change{Remove: "d"}, "3: a b c d?^"},
		{"a b c d e; want=5", Change{Remove: "e"}, "5: a b c d e?^"},
		{"a b c d?", Change{Remove: "c", Add: "d"}, "3: a b c d; 3: a b c?^ d"},
		{"a b", Change{Remove: "b"}, "3: a b?^"},
		{"a; want=1", Change{Count: 3}, "! local cluster"},
		{"a b", Change{Count: 1}, "! conch voters remove"},
		{"a b c", Change{Count: 4}, "! use 3, 5, 7 or 9"},
		{"a b c", Change{Count: 11}, "! use 3, 5, 7 or 9"},
		{"a b c", Change{Count: -3}, "! use 3, 5, 7 or 9"},
	} {
		var steps []Step
		err := c.change.Check()
		if err == nil {
			steps, err = Plan(*surveyWith(c.members), c.change)
		}
		var got []string
		for _, step := range steps {
			got = append(got, fmt.Sprintf("%d: %s", step.Next.WantVoters, marks(step.Next)))
		}
		if err != nil {
			got = []string{"! " + err.Error()}
		}
		if !matches(strings.Join(got, "; "), c.want) {
			t.Errorf("%s, %+v: got %q, want %q", c.members, c.change, got, c.want)
		}
	}
}
