//go:build unix

package setup

import (
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/peer/join"
	"github.com/conchlock/conch/internal/rpc/local"
	"github.com/conchlock/conch/internal/sys/statedir"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/system"
	"github.com/conchlock/conch/view"
)

// says runs a command that does not start a peer.
func says(t *testing.T, want int, text string, args ...string) {
	t.Helper()
	if code, stdout, stderr := conchtest.Run(t, program(), args...); code != want || !strings.Contains(strings.Join(strings.Fields(stdout+stderr), " "), text) {
		t.Errorf("conch %s: exit %d, want %d and %q:\n%s%s", args, code, want, text, stdout, stderr)
	}
}

// localStatus returns what conch status prints about the peer of a state directory.
func localStatus(t *testing.T, dir string) string {
	t.Helper()
	c, err := client.Dial(t.Context(), client.Config{Addr: local.UnixPrefix + filepath.Join(dir, local.SocketName)})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	s, err := c.Status(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := show.Status(&out, &s, new(view.View)); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(out.String(), "exclude only this machine's programs") || strings.Contains(out.String(), "WARNING") || !local.IsLoopback(s.Listen) {
		t.Errorf("the peer listens on %s, and its status is:\n%s", s.Listen, &out)
	}
	return out.String()
}

func TestLocalCanBeRepeated(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	line := []string{"init", "--local", "--dir", dir, "--ttl", "1h"} // After a crash, it abstains for the whole test.
	start := func(ready bool, args ...string) *child.Process {
		p := child.Start(t, child.Self(args...))
		p.Await("listens on")
		if status := localStatus(t, dir); strings.Contains(status, "NOT READY") == ready {
			t.Errorf("after conch %s:\n%s", args, status)
		}
		return p
	}
	p := start(true, line...)
	says(t, exit.OK, "already running", line...)
	says(t, exit.False, "already running", "peer", "--dir", dir)
	if err := p.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	p.Exits(exit.OK)
	says(t, exit.Misused, "only on the loopback", "peer", "--dir", dir, "--admin", ":0")
	says(t, exit.Misused, "only on the loopback", "peer", "--dir", dir, "--listen", ":0")
	says(t, exit.False, "conch leave", "init", "--dir", dir)
	start(true, line...).Kill()
	start(false, "peer", "--dir", dir)
}

func TestLocalKeepsTheKeysOfARunningPeer(t *testing.T) {
	t.Parallel()
	dir := system.ShortDir(t)
	line := []string{"init", "--local", "--dir", dir}
	child.Start(t, child.Self(line...)).Await("listens on")
	before, err := join.Inspect(dir)
	if err := errors.Join(err, os.Remove(filepath.Join(dir, statedir.StateFile))); err != nil {
		t.Fatal(err)
	}
	says(t, exit.False, "stop it", append(line, "--no-start")...)
	if after, err := join.Inspect(dir); err != nil || after.CA != before.CA {
		t.Errorf("the keys were replaced: %+v, %v", after, err)
	}
}

func TestLocalIsRefusedOnAMember(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("../../../internal/peer/join/testdata/format-1")); err != nil {
		t.Fatal(err)
	}
	says(t, exit.False, "nothing was changed", "init", "--local", "--dir", dir, "--no-start")
	if info, err := join.Inspect(dir); err != nil || info.State != join.Joined || info.Local {
		t.Errorf("the member is now %+v, %v", info, err)
	}
}

// A local cluster asks for a credential only if it can issue one.
func TestLocalAdminAddress(t *testing.T) {
	t.Parallel()
	free, err := loopback.Free(1)
	if err != nil {
		t.Fatal(err)
	}
	for flags, codes := range map[string]map[string]int{
		"":                   {"/metrics": 200, "/ui/": 200, "/debug/pprof/": 404},
		"--serve " + free[0]: {"/metrics": 403, "/ui/": 403, "/debug/pprof/": 403},
	} {
		line := []string{"init", "--local", "--dir", system.ShortDir(t), "--admin", "127.0.0.1:0"}
		p := child.Start(t, child.Self(append(line, strings.Fields(flags)...)...))
		p.Await("/ui/")
		addr := regexp.MustCompile(`://127.0.0.1:\d+`).FindString(p.Printed())
		for path, want := range codes {
			answer, err := http.Get("http" + addr + path)
			if err != nil {
				t.Fatal(err)
			}
			answer.Body.Close()
			if answer.StatusCode != want {
				t.Errorf("%s with %q: %s, want %d", path, flags, answer.Status, want)
			}
		}
	}
}

// Every user of the machine reaches the admin address, but only those with access to the socket may read
// notes and past holds.
func TestLocalPageHidesNotesAndHistory(t *testing.T) {
	t.Parallel()
	dir := system.ShortDir(t)
	p := child.Start(t, child.Self("init", "--local", "--dir", dir, "--admin", "127.0.0.1:0"))
	p.Await("/ui/")
	api := regexp.MustCompile(`http://127.0.0.1:\d+`).FindString(p.Printed()) + "/ui/api/"

	addr := local.UnixPrefix + filepath.Join(dir, local.SocketName)
	c, err := client.Dial(t.Context(), client.Config{Addr: addr})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	hold, err := c.Mutex("api").Lock(t.Context(), conch.AsLeader())
	if err == nil {
		err = hold.SetNote(t.Context(), []byte("private"))
	}
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = hold.Unlock() }()

	for path, want := range map[string]string{"lock": `"leads":true`, "holds": "no client certificate"} {
		answer, err := http.Get(api + path + "?source=0&name=api")
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(answer.Body)
		if err := errors.Join(err, answer.Body.Close()); err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(text), want) || strings.Contains(string(text), "private") {
			t.Errorf("%s has %s", path, text)
		}
	}
}
