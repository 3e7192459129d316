package memory_test

import (
	"strings"
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/overlay"
)

// mistakes are what could be wrong with peers that come and go. Each names the test that
// catches it, with "link:" in front if it is a test of that package.
var mistakes = []struct{ what, test, in, old, new string }{
	{"sessions of removed peers are forgotten", "link:Floor", "Transport.Expel", "t.floor = max(t.floor, p.largestSession())", "_ = p.largestSession()"},
	{"with a new incarnation sessions begin at 1", "link:Floor", "peer.welcome", "max(p.floor, h.Floor)+1", "1"},
	{"sessions of earlier incarnations are forgotten", "link:Floor", "peer.largestSession", "return max(p.largest, p.session)", "return p.session"},
	{"nobody says from where his sessions count", "link:Floor", "Transport.hello", "floor,\n", "0,\n"},
	{"any number is a session's", "link:Floor", "peer.welcome", "if h.Floor >= maxSession {", "if false {"},

	{"open and closed clusters mix", "Links/what_differs", "Transport.check", "if h.Open != t.cfg.Open {", "if false {"},

	{"Remove does not wait for what is being told", "Links/a_peer_is_removed_while_it_is_listened_to", "Transport.Expel", "\tp.end(fmt.Errorf(\"%s takes %s for gone\", t.cfg.Self, name)) // which it may read, if it is not\n\tif runs {\n\t\t<-p.done\n\t}\n",
		"\tgo p.end(fmt.Errorf(\"%s takes %s for gone\", t.cfg.Self, name))\n\tif runs {\n\t\treturn\n\t}\n"},
	{"what is sent to who is gone is kept", "link:Gone", "peer.end", "p.closed = true", "p.closed = false"},
	{"voters may be removed", "Links/what_never_comes_and_goes", "Transport.comes", " && !t.identity().IsMember(name)", ""},
}

// TestMistakes makes every mistake and demands that a test catches it:
//
//	CONCH_TESTS=deep go test ./internal/peer/transport/memory -run TestMistakes -v
func TestMistakes(t *testing.T) {
	for _, m := range mistakes {
		pkg := "."
		test, inLink := strings.CutPrefix(m.test, "link:")
		if inLink {
			pkg = "../link"
		}
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{In: "../link/" + m.in, Old: m.old, New: m.new}, test, "1m", pkg)
	}
}
