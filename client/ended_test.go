package client

import (
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect/v2"

	"github.com/conchlock/conch/algo"
)

// People are told what the peer says of the end of a session, and nothing that it may have
// been besides.
func TestEnded(t *testing.T) {
	t.Parallel()
	for said, want := range map[string]string{
		"no such session: it has ended, since the peer was started again, and so have its holds; open a new one": "the session with the peer has ended, since the peer was started again, and so have its holds",
		"no such session: it has ended, and so have its holds; open a new one":                                   "the session with the peer has ended, and so have its holds", // an older peer
		"gone": "gone",
	} {
		if got := new(link).explain(connect.NewError(connect.CodeNotFound, said).WithRemote()).Error(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// Whoever loses a hold with its lease is told on whose side to look.
func TestNotRenewed(t *testing.T) {
	t.Parallel()
	const second = algo.Duration(time.Second)
	for silent, want := range map[algo.Duration]string{
		9 * second: "its peer was not heard from for 9s: ",
		3 * second: "its peer cannot renew it: conch peers ",
	} {
		if got := notRenewed(silent, 10*second); !strings.HasPrefix(got, want) {
			t.Errorf("after %d: %s, want %s", silent, got, want)
		}
	}
}
