package cronname

import (
	"strings"
	"testing"
)

func TestLabelsAreReadByAllReleases(t *testing.T) {
	for _, r := range []Runner{
		{Who: "app@web1"},
		{Who: "app@web1", Version: "1a2b", WrongClock: true},
		{Who: "app@web1", Version: "1a2b", BlocksJob: true},
		{Who: "app@web1", WrongClock: true, BlocksJob: true},
	} {
		label := r.Label()
		if got, ok := ParseLabel(label); got != r || !ok {
			t.Errorf("%q is read as %+v, %t", label, got, ok)
		}
		// The host and the version are at the end of the label.
		if plain := (Runner{Who: r.Who, Version: r.Version}).Label(); !strings.HasSuffix(label, plain) {
			t.Errorf("%q does not end with %q", label, plain)
		}
	}
}
