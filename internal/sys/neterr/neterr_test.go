package neterr

import (
	"net"
	"os"
	"path/filepath"
	"runtime"
	"testing"
)

// The errors are those that this system really returns.
func TestKinds(t *testing.T) {
	check := func(kind string, err error) {
		t.Helper()
		for name, is := range map[string]func(error) bool{"refused": Refused, "reset": Reset, "in use": InUse} {
			if got := is(err); got != (name == kind) {
				t.Errorf("%v: %s is %t", err, name, got)
			}
		}
	}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	must(err)
	defer l.Close()
	addr := l.Addr().String()
	_, err = net.Listen("tcp", addr)
	check("in use", err)

	near, err := net.Dial("tcp", addr)
	must(err)
	defer near.Close()
	far, err := l.Accept()
	must(err)
	_, err = net.Dial("tcp", near.LocalAddr().String()) // The port is taken, but does not listen.
	check("refused", err)

	must(far.(*net.TCPConn).SetLinger(0))
	must(far.Close())
	for err = nil; err == nil; {
		_, err = near.Write([]byte{0})
	}
	check("reset", err)

	if runtime.GOOS == "windows" {
		_, err = net.Dial("unix", filepath.Join(os.TempDir(), "no-such-directory", "socket"))
		check("refused", err)
	}
	check("", nil)
	check("", net.ErrClosed)
}
