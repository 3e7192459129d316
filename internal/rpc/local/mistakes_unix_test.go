//go:build unix

package local

import (
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/overlay"
)

// TestMistakes lets a program use another cluster than its user means,
// and demands that a test catches it:
//
//	CONCH_TESTS=deep go test ./internal/rpc/local -run TestMistakes -v
func TestMistakes(t *testing.T) {
	for _, m := range []struct{ what, in, old, new string }{
		{"a user with two peers gets one of them", "defaultAddr", "&& !leadsTo(list, info) {", "&& !leadsTo(list, info) && false {"},
		{"a user outside the group gets her own peer", "addrWithoutAccess", "hasPeer && exists(serviceDir)", "hasPeer && false"},
		{"a wrong file leads to the user's own peer", "defaultAddr", `return "", fmt.Errorf("%s: %w", file, err)`, "return user.addr()"},
		{"a user with two peers of her own gets one of them", "places.addr", "case p.settled && inSession:", "case false:"},
		{"a peer of another environment stands in", "places.addr", "inSession || p.reserved", "inSession"},
	} {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{In: m.in, Old: m.old, New: m.new}, "AddrFile|TwoPeers|OwnPeer", "2m", ".")
	}

	broken := overlay.Edit{In: "grpcStream.Receive", Old: "return notRemote(err)", New: "return err"}
	overlay.Mistake(t, longtest.Deep(), "a broken connection counts as an answer", broken, "OnlyAStatus", "2m", ".")
}
