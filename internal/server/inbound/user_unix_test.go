//go:build linux || darwin || freebsd

package inbound

import (
	"net"
	"os"
	"slices"
	"testing"
)

// The kernel says who has connected to a unix socket, with all groups; nobody says so of a
// connection over TCP.
func TestUserOf(t *testing.T) {
	accepted := func(l net.Listener, err error) net.Conn {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		client, err := net.Dial(l.Addr().Network(), l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { client.Close() })
		conn, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		return conn
	}
	uid, groups, ok := UserOf(accepted(ListenUnix(socketPath(t))))
	if !ok || int(uid) != os.Getuid() || !slices.Contains(groups, uint32(os.Getgid())) {
		t.Errorf("user %d, groups %d, %t", uid, groups, ok)
	}
	all, err := os.Getgroups()
	if err != nil {
		t.Fatal(err)
	}
	for _, gid := range all {
		if len(all) <= 16 && !slices.Contains(groups, uint32(gid)) {
			t.Errorf("group %d is missing in %d", gid, groups)
		}
	}
	if _, _, ok := UserOf(accepted(ListenTCP("127.0.0.1:0", Door{}))); ok {
		t.Error("somebody is named over TCP")
	}
}
