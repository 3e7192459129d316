//go:build unix

package peer

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/testkit/system"
)

// managerSocket is where a service manager would listen. The function returns the next
// message to it.
func managerSocket(t *testing.T) (path string, next func() string) {
	t.Helper()
	dir := system.ShortDir(t)
	path = filepath.Join(dir, "notify")
	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Net: "unixgram", Name: path})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return path, func() string {
		t.Helper()
		buf := make([]byte, 4096)
		n, err := conn.Read(buf)
		if err != nil {
			t.Fatal(err)
		}
		return string(buf[:n])
	}
}

// A real peer tells its service manager that it is ready, alive, and about to end, and
// who is there.
func TestNotify(t *testing.T) {
	t.Parallel()
	path, next := managerSocket(t)
	addrs, err := loopback.Free(3)
	if err != nil {
		t.Fatal(err)
	}
	printed := map[string]*strings.Builder{"a": {}, "b": {}}
	start := func(name string, env ...string) *exec.Cmd {
		p := exec.Command(os.Args[0], "peer", "--name", name, "--peer", "a="+addrs[0], "--peer", "b="+addrs[1], "--peer", "c="+addrs[2],
			"--ttl", "1s", "--log-level", "off", "--socket", filepath.Join(filepath.Dir(path), name))
		p.Env, p.Stdout, p.Stderr = append(os.Environ(), env...), printed[name], os.Stderr
		if err := p.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { p.Process.Kill(); p.Wait() })
		return p
	}
	until := func(want string) {
		t.Helper()
		for said := ""; !strings.HasPrefix(said, want); {
			if said = next(); said != "WATCHDOG=1" && !strings.HasPrefix(said, "STATUS=") {
				t.Fatalf("the peer says %q, and not %q", said, want)
			}
		}
	}
	a := start("a", "NOTIFY_SOCKET="+path, "WATCHDOG_USEC=200000")
	if said, want := next(), "READY=1\nSTATUS=peer a is not ready: 1 of 3 voters are up, and 2 are needed; missing: b ("; !strings.HasPrefix(said, want) {
		t.Fatalf("the peer says %q, want %q", said, want)
	}
	if conn, err := net.Dial("unix", filepath.Join(filepath.Dir(path), "a")); err != nil {
		t.Errorf("it says that it is ready, and does not serve: %v", err)
	} else {
		conn.Close()
	}
	until("WATCHDOG=1")
	b := start("b")
	until("STATUS=peer a is ready: 3 voters (2 can vote), not encrypted, survives no failure")
	b.Process.Kill()
	until("STATUS=peer a is not ready: 1 of 3 voters are up, and 2 are needed; missing: b (")
	a.Process.Signal(syscall.SIGTERM)
	const stopping = "STOPPING=1\nSTATUS=stopping: waiting until its programs have released their locks"
	for {
		said := next()
		if said == stopping {
			break
		}
		if said != "WATCHDOG=1" && !strings.HasPrefix(said, "STATUS=peer a is not ready: ") {
			t.Fatalf("the peer says %q", said)
		}
	}
	if err := a.Wait(); err != nil {
		t.Errorf("the peer ends: %v", err)
	}
	if got := printed["a"].String(); !strings.HasPrefix(got, "a listens on "+addrs[0]+"\n") {
		t.Errorf("nobody can type commands for a service, and the peer prints %q", got)
	}
}

// Who else reaches the socket is said by --socket-mode, whatever the umask.
func TestSocketMode(t *testing.T) {
	t.Parallel()
	addrs, err := loopback.Free(3)
	if err != nil {
		t.Fatal(err)
	}
	for i, tt := range []struct {
		flag         string
		mode, folder os.FileMode
	}{{"0600", 0o600, 0o700}, {"0660", 0o660, 0o710}, {"0666", 0o666, 0o711}} {
		t.Run(tt.flag, func(t *testing.T) {
			t.Parallel()
			path, next := managerSocket(t)
			folder := filepath.Join(filepath.Dir(path), "run")
			p := exec.Command("sh", "-c", `umask 0077 && exec "$@"`, "sh",
				os.Args[0], "peer", "--name", "a", "--peer", "a="+addrs[i], "--log-level", "off", "--socket", filepath.Join(folder, "s"), "--socket-mode", tt.flag)
			p.Env, p.Stderr = append(os.Environ(), "NOTIFY_SOCKET="+path), os.Stderr
			if err := p.Start(); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { p.Process.Kill(); p.Wait() })
			next() // it is ready
			for path, want := range map[string]os.FileMode{filepath.Join(folder, "s"): tt.mode, folder: tt.folder} {
				if info, err := os.Stat(path); err != nil || info.Mode().Perm() != want {
					t.Errorf("%s is %v, %v; want %v", path, info, err, want)
				}
			}
		})
	}
	badUsage(t, []badUse{{"peer --name a --peer a=127.0.0.1:1 --socket-mode 0777", exit.Misused, `--socket-mode: 0777: use 0600, 0660 or 0666`}})
}
