//go:build unix

package local

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/conchlock/conch/internal/peer/state"
	"github.com/conchlock/conch/internal/sys/statedir"
	"github.com/conchlock/conch/internal/testkit/system"
)

// machine returns the paths of a file with the default address and of a user's own socket.
// Neither exists yet.
func machine(t *testing.T) (file, socket string) {
	t.Helper()
	dir := system.ShortDir(t)
	return filepath.Join(dir, "addr"), filepath.Join(dir, SocketName)
}

func writeAddr(t *testing.T, file, text string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func TestAddrFile(t *testing.T) {
	file, socket := machine(t)
	if addr, err := defaultAddr(file, places{session: socket}); addr != UnixPrefix+socket || err != nil {
		t.Errorf("without the file: %q, %v", addr, err)
	}
	for text, want := range map[string]string{
		"unix:/no/peer.sock\n":         "unix:/no/peer.sock",
		"\ufeffunix:/no/peer.sock\r\n": "unix:/no/peer.sock",
		" a.example:1, b.example:1 ":   "a.example:1, b.example:1",
		"\n":                           "",
		"/no/peer.sock\n":              "",
		"unix:/a.sock\nunix:/b.sock\n": "",
	} {
		writeAddr(t, file, text)
		addr, err := defaultAddr(file, places{session: socket})
		if addr != want || want == "" && (err == nil || !strings.Contains(err.Error(), file)) {
			t.Errorf("%q: got %q, %v", text, addr, err)
		}
	}
}

// A user who may read the file and also runs a peer gets neither cluster by chance.
func TestTwoPeersCouldBeMeant(t *testing.T) {
	file, socket := machine(t)
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	const system = "unix:/no/peer.sock"
	writeAddr(t, file, system)
	if addr, err := defaultAddr(file, places{session: socket}); err == nil || !strings.Contains(err.Error(), "Set CONCH_ADDR") {
		t.Errorf("with two peers: %q, %v", addr, err)
	}

	link := socket + "2"
	if err := os.Symlink(socket, link); err != nil {
		t.Fatal(err)
	}
	writeAddr(t, file, UnixPrefix+link)
	if addr, err := defaultAddr(file, places{session: socket}); addr != UnixPrefix+link || err != nil {
		t.Errorf("with two paths to one peer: %q, %v", addr, err)
	}

	writeAddr(t, file, system)
	want, change := system, func() error { return os.Chown(socket, 1, 1) } // Another user's socket does not count.
	if os.Getuid() != 0 && exists(statedir.ServiceDir) {
		t.Skip("this machine runs the service")
	} else if os.Getuid() != 0 {
		want, change = UnixPrefix+socket, func() error { return os.Chmod(file, 0) } // Nor does a file for other users.
	}
	if err := change(); err != nil {
		t.Fatal(err)
	}
	if addr, err := defaultAddr(file, places{session: socket}); addr != want || err != nil {
		t.Errorf("got %q, %v; want %q", addr, err, want)
	}
}

func TestTwoPeersWithoutAccessToTheService(t *testing.T) {
	file, socket := machine(t)
	service, user := t.TempDir(), places{session: socket}
	if addr, err := addrWithoutAccess(file, service, user); addr != UnixPrefix+socket || err != nil {
		t.Errorf("without a peer of her own: %q, %v", addr, err)
	}

	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	if addr, err := addrWithoutAccess(file, service, user); err == nil || !strings.Contains(err.Error(), SetAddr(UnixPrefix+socket)) {
		t.Errorf("with two peers: %q, %v", addr, err)
	}
	if addr, err := addrWithoutAccess(file, filepath.Join(service, "none"), user); addr != UnixPrefix+socket || err != nil {
		t.Errorf("with a service that has never run: %q, %v", addr, err)
	}
}

// A user's own peer is found in every environment, and no other peer is taken for it.
func TestOwnPeer(t *testing.T) {
	_, session := machine(t)
	home := filepath.Dir(session)
	t.Setenv("HOME", home)
	t.Setenv("XDG_RUNTIME_DIR", loginRuntimeDir())
	dir, err := statedir.Default()
	if host, _ := os.Hostname(); err != nil || dir != filepath.Join(home, ".conch", strings.ToLower(host)) {
		t.Fatalf("the default directory is %q, %v", dir, err)
	}
	inHome := filepath.Join(dir, SocketName)
	finds := func(when, want string) {
		t.Helper()
		p := userPlaces()
		p.session = session
		if addr, err := p.addr(); want == "" && err == nil || want != "" && addr != UnixPrefix+want {
			t.Errorf("%s: got %q, %v; want %q", when, addr, err, want)
		}
	}
	finds("before any peer has run", session)
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	finds("after a peer has run in another environment", inHome)
	t.Setenv("XDG_RUNTIME_DIR", home)
	finds("with a runtime directory of the user's choice", session)
	if path := HomeSocket(); path != "" {
		t.Errorf("a peer with a runtime directory of its own would also serve at %s", path)
	}

	t.Setenv("XDG_RUNTIME_DIR", loginRuntimeDir())
	l, err := net.Listen("unix", session)
	if err != nil {
		t.Fatal(err)
	}
	finds("with a peer in this environment", session)
	if path := HomeSocket(); path != inHome {
		t.Errorf("the peer of a login would also serve at %q", path)
	}
	writeAddr(t, filepath.Join(dir, state.File), "")
	finds("with two peers", "")
	if path := HomeSocket(); path != "" {
		t.Errorf("a peer without a state directory would serve at %s", path)
	}
	l.Close()
	t.Setenv("XDG_RUNTIME_DIR", home)
	finds("after conch init", inHome)
}

func TestSetAddrQuotesForTheShell(t *testing.T) {
	if got, want := SetAddr("unix:/my disk/conch.sock"), "export CONCH_ADDR='unix:/my disk/conch.sock'"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
