package resolve

import (
	"bytes"
	"context"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// The test runs itself in namespaces with two name servers of its own. The system's resolver would
// wait 30 s for the first.
func TestFirstNameServerIsSilent(t *testing.T) {
	const inside = "CONCH_TEST_IN_NAMESPACES"
	if os.Getenv(inside) == "" {
		child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), inside+"=1")
		child.SysProcAttr = &syscall.SysProcAttr{
			Unshareflags: syscall.CLONE_NEWUSER | syscall.CLONE_NEWNS | syscall.CLONE_NEWNET,
			UidMappings:  []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
			GidMappings:  []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}},
		}
		if out, err := child.CombinedOutput(); child.Process == nil {
			t.Skipf("no namespaces: %v", err)
		} else if err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	isolate(t, "nameserver 127.0.53.1\nnameserver 127.0.53.2\noptions timeout:30\n")
	listenDNS(t, "127.0.53.1:53")
	go answerDNS(listenDNS(t, "127.0.53.2:53"))
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	if ips, err := Host(ctx, "b.example.test"); !slices.Equal(ips, []string{"127.0.1.2"}) {
		t.Errorf("got %v, %v", ips, err)
	}
	l, err := Listen("b.example.test:7400")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if got := l.Addr().String(); got != "127.0.1.2:7400" || ctx.Err() != nil {
		t.Errorf("it listens on %s, %v", got, ctx.Err())
	}
}

// isolate brings up the loopback interface and replaces resolv.conf.
func isolate(t *testing.T, resolvConf string) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	path := filepath.Join(t.TempDir(), "resolv.conf")
	must(os.WriteFile(path, []byte(resolvConf), 0o644))
	must(unix.Mount(path, "/etc/resolv.conf", "", unix.MS_BIND, ""))
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM, 0)
	must(err)
	lo, err := unix.NewIfreq("lo")
	must(err)
	lo.SetUint16(unix.IFF_UP)
	must(unix.IoctlIfreq(socket, unix.SIOCSIFFLAGS, lo))
	must(unix.Close(socket))
}

func listenDNS(t *testing.T, addr string) net.PacketConn {
	conn, err := net.ListenPacket("udp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// answerDNS gives every name the address 127.0.1.2, and no IPv6 address.
func answerDNS(conn net.PacketConn) {
	const header = 12
	query := make([]byte, 1500)
	for {
		_, from, err := conn.ReadFrom(query)
		if err != nil {
			return
		}
		question := query[header : header+bytes.IndexByte(query[header:], 0)+5]
		reply := slices.Concat(query[:2], []byte{0x85, 0x80, 0, 1, 0, 0, 0, 0, 0, 0}, question)
		if typeA := question[len(question)-3] == 1; typeA {
			reply[7] = 1 // the number of answers
			reply = append(reply, 0xc0, header, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4, 127, 0, 1, 2)
		}
		_, _ = conn.WriteTo(reply, from)
	}
}
