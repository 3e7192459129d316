package show

import (
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/view"
)

func TestDeadSparesAreNotListed(t *testing.T) {
	for dead, want := range map[bool]string{
		false: "x is not held, as far as is known\nno answer from d, for 3s: refused\n",
		true:  "x is not held\n",
	} {
		var out strings.Builder
		Why(&out, &view.View{At: time.Unix(3, 0), Silent: []view.Silent{{Peer: "d", Reason: "refused", Since: time.Unix(0, 0), Dead: dead}}}, "x", nil)
		if out.String() != want {
			t.Errorf("got %q, want %q", out.String(), want)
		}
	}
}
