package service

import (
	"net"
	"testing"
)

func TestTrustEndsAtTheSocket(t *testing.T) {
	remote, _ := net.Pipe()
	for _, trusts := range []bool{false, true} {
		a := access{trustsSocket: trusts}
		if a.isOwner(remote) || a.isOwner(new(net.TCPConn)) {
			t.Errorf("trust %t: a remote caller is the owner", trusts)
		}
		if got := a.isOwner(new(net.UnixConn)); got != trusts { // It has no user.
			t.Errorf("trust %t: the caller at the socket is the owner: %t", trusts, got)
		}
	}
}
