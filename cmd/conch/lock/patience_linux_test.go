package lock

import (
	"errors"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/rpc/local"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

func TestWaitForAnAbsentPeer(t *testing.T) {
	t.Parallel()
	addr := "unix:" + filepath.Join(t.TempDir(), "s")
	for flags, want := range map[string]time.Duration{
		"--once k --lease 5m":           45 * time.Second,
		"--once k --lease 20s":          20 * time.Second,
		"--once k --lease 5m --wait 3s": 3 * time.Second,
		"--once k --lease 5m --wait 1m": time.Minute,
		"--once k --lease 5m --wait 0":  0,
		"--once k --lease 5m --try":     0,
		"--once k --owner build":        0,
		"--once k":                      0,
		"--lease 5m":                    0,
		"--once closed --lease 5m":      orphanTime,
	} {
		synctest.Test(t, func(t *testing.T) {
			var stderr strings.Builder
			p, err := parse(t.Context(), &stderr, "x", append(strings.Fields(flags), "--addr", addr))
			if err != nil {
				t.Fatal(err)
			}
			c := newContender(p.teller, p.request, &p.flags.source, p.request.patience(p.teller))
			if p.flags.once.once == "closed" {
				c = newHoldWork(p.teller, p.request, &p.flags.source, watchInput(strings.NewReader(""))).contender
			}

			err = c.open(t.Context())
			if took := time.Since(c.limit.began); !errors.Is(err, client.ErrNoPeer) || took.Truncate(time.Second) != want || stderr.Len() > 0 {
				t.Errorf("%s: %v after %s, want %s; stderr %q", flags, err, took, want, &stderr)
			}
		})
	}
}

func TestForbiddenSocketIsReported(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	path := filepath.Join(t.TempDir(), "s")
	socket, err := net.Listen("unix", path)
	if err = errors.Join(err, os.Chmod(path, 0)); err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	start := func(flags string) *child.Process {
		cmd := child.Self(strings.Fields("lock x --once k --addr unix:" + path + " " + flags + " -- true")...)
		if os.Geteuid() == 0 {
			cmd = exec.Command("setpriv", append([]string{"--bounding-set=-all", "--inh-caps=-all"}, cmd.Args...)...)
		}
		p := child.Start(t, cmd)
		if line := p.ErrLine(); !strings.Contains(line, "group conch") || strings.Contains(line, "Waiting") != strings.Contains(flags, "--wait") {
			t.Errorf("with %q, the command says %q", flags, line)
		}
		return p
	}
	for _, hold := range []string{"", "--lease 5m", "--owner build"} {
		start(hold).Exits(exit.NoPeer)
		start(hold + " --wait 6h").Kill()
	}
}

// afterWrite calls a function after each write.
type afterWrite func()

func (f afterWrite) Write(text []byte) (int, error) {
	f()
	return len(text), nil
}

// dialAsLead waits for the peer at the default address as conch lead does.
func dialAsLead(t *testing.T, stderr io.Writer) (*client.Client, error) {
	p, err := parse(t.Context(), stderr, "x", nil)
	if err != nil {
		t.Fatal(err)
	}
	return p.flags.source.runningPeer(p.teller, "", leadPatience()).dial(t.Context(), time.Now())
}

func TestWaitFollowsTheDefaultAddress(t *testing.T) {
	_, addr := conchtest.Alone(t)
	t.Setenv(local.AddrEnv, "unix:"+filepath.Join(t.TempDir(), "s"))

	// The default changes as soon as the command has said that it waits.
	c, err := dialAsLead(t, afterWrite(func() { t.Setenv(local.AddrEnv, addr) }))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if c.Addr() != addr {
		t.Errorf("the client has the address %s, want %s", c.Addr(), addr)
	}
}

func TestWaitReportsAnUnusableDefaultAddress(t *testing.T) {
	t.Setenv(local.AddrEnv, "unix:"+filepath.Join(t.TempDir(), "s"))
	_, err := dialAsLead(t, afterWrite(func() { t.Setenv(local.AddrEnv, "nonsense") }))
	if err == nil || !strings.Contains(err.Error(), "nonsense") {
		t.Errorf("the error does not name the new address: %v", err)
	}
}

// The wait outlasts both the command's and the client's limit for an answer.
func TestLongWaitForASilentPeer(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	path := filepath.Join(t.TempDir(), "s")
	socket, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()

	r := conchtest.StartLock(t, "unix:"+path, "x", "--wait", "17s", "--", "true")
	if code := r.Wait(); code != exit.NoPeer || !strings.Contains(r.Err.String(), exit.ErrStopped.Error()) {
		t.Errorf("exit code %d, stderr %q", code, r.Err.String())
	}
}
