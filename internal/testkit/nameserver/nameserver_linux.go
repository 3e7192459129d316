package nameserver

import (
	"bytes"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

// Inside reports whether the test runs in its own namespaces, where it has a loopback interface and
// the given resolv.conf. If it does not, Inside runs it there, with these additions to the
// environment, and the caller must return.
func Inside(t *testing.T, resolvConf string, env ...string) bool {
	t.Helper()
	const inside = "CONCH_TEST_IN_NAMESPACES"
	if os.Getenv(inside) != "" {
		isolate(t, resolvConf)
		return true
	}
	child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	child.Env = slices.Concat(os.Environ(), env, []string{inside + "=1"})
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
	return false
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

// Silent starts a name server that never answers.
func Silent(t *testing.T, ip string) { listen(t, ip) }

// Serve starts a name server. It gives every name the IPv4 address that lookup returns, and no IPv6
// address. A slow lookup delays only its own answer.
func Serve(t *testing.T, ip string, lookup func() netip.Addr) {
	conn := listen(t, ip)
	go func() {
		for {
			query := make([]byte, 1500)
			_, from, err := conn.ReadFrom(query)
			if err != nil {
				return
			}
			go func() { _, _ = conn.WriteTo(reply(query, lookup()), from) }() // The client repeats a lost query.
		}
	}()
}

func listen(t *testing.T, ip string) net.PacketConn {
	conn, err := net.ListenPacket("udp", ip+":53")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

func reply(query []byte, ip netip.Addr) []byte {
	const header = 12
	question := query[header : header+bytes.IndexByte(query[header:], 0)+5]
	b := slices.Concat(query[:2], []byte{0x85, 0x80, 0, 1, 0, 0, 0, 0, 0, 0}, question)
	if typeA := question[len(question)-3] == 1; typeA {
		b[7] = 1 // the number of answers
		b = slices.Concat(b, []byte{0xc0, header, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4}, ip.AsSlice())
	}
	return b
}
