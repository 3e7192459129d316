package ask

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/peer/audit"
	"github.com/conchlock/conch/internal/peer/join"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/system"
)

// releaseWithoutReservations is the last release that would grant a reserved lock.
const releaseWithoutReservations = "a4e9634e"

func (m *machine) flag(name string) string { return m.args[slices.Index(m.args, name)+1] }

// newSpare returns a machine that joins the cluster of m, and never votes.
func (m *machine) newSpare(name string) *machine {
	addrs, err := loopback.Free(2)
	if err != nil {
		m.t.Fatal(err)
	}
	dir := system.ShortDir(m.t)
	return &machine{t: m.t, socket: "unix:" + filepath.Join(dir, "conch.sock"), args: []string{
		"peer", "--name", name, "--advertise", addrs[0], "--serve", addrs[1], "--dir", dir, "--invitation-file", m.flag("--invitation-file"), "--no-vote",
	}}
}

// embed runs the peer of a spare in this process, and returns its call for the mark.
func (m *machine) embed() (allow func() error) {
	invitation, err := os.ReadFile(m.flag("--invitation-file"))
	if err != nil {
		m.t.Fatal(err)
	}
	p, err := conch.Join(m.t.Context(), conch.Config{Name: m.flag("--name"), Advertise: m.flag("--advertise"), Dir: m.flag("--dir"), Invitation: string(invitation), NoVote: true})
	if err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(func() { _ = p.Close() })
	conchtest.Wait(m.t, "links to all voters", func() bool { return p.Health().Survives == 1 })
	return func() error {
		ctx, cancel := context.WithTimeout(m.t.Context(), time.Minute)
		defer cancel()
		return env.Open(p).Voters.AllowReservations(ctx, audit.Author{By: "test"})
	}
}

// refusesToStart wants the peer of a binary to fail with some words.
func (m *machine) refusesToStart(binary, words string) {
	m.t.Helper()
	if m.start(binary); m.peer.Wait() == exit.OK || !strings.Contains(m.peer.Printed(), words) {
		m.t.Fatalf("want a failure with %q: %s", words, m.peer.Printed())
	}
}

// keepsOldClientWaiting reserves a lock, and wants the old command at another machine to wait for its release.
func (m *machine) keepsOldClientWaiting(old string, at *machine) {
	t := m.t
	conchtest.Start(t, m.socket, "acquire", "x", "--for", "1h", "--owner", "me").Exits(exit.OK)
	waiter := child.Start(t, exec.Command(old, "lock", "x", "--label", "old-client", "--addr", at.socket, "--", "echo", "ran"))
	conchtest.Wait(t, "the old client among the waiters", func() bool {
		_, out, _ := runConch(t, "why", "x", "--addr", m.socket)
		return strings.Contains(out, "old-client")
	})
	child.Start(t, exec.Command(old, "lock", "x", "--wait", "2s", "--addr", at.socket, "--", "true")).Exits(exit.NotAcquired)
	if waiter.Out.Len() > 0 {
		t.Fatalf("the old client has got a reserved lock: %s", waiter.Printed())
	}
	conchtest.Start(t, m.socket, "release", "x", "--owner", "me").Exits(exit.OK)
	waiter.Expect("ran")
	waiter.Exits(exit.OK)
}

func TestMarkShutsOutTheOldRelease(t *testing.T) {
	longtest.SkipUnlessDeep(t)
	const healthy = "survives 1 failure"
	old, current, voters := buildRelease(t, releaseWithoutReservations), os.Args[0], newMachines(t)
	lock := func(m *machine, wait string, want int) {
		t.Helper()
		child.Start(t, exec.Command(old, "lock", "x", "--wait", wait, "--addr", m.socket, "--", "true")).Exits(want)
	}
	works := func(m *machine, binary string) {
		t.Helper()
		m.start(binary)
		m.await("status", healthy)
		lock(m, "30s", exit.OK)
	}
	for _, m := range voters {
		m.start(current)
	}
	a, c, d := voters[0], voters[2], voters[0].newSpare("d")
	a.await("status", healthy)

	t.Log("Before the first use, the old release can join, and a voter can be downgraded.")
	works(d, old)
	works(c, old)
	keysPath := filepath.Join(c.flag("--dir"), join.File)
	oldKeys, err := os.ReadFile(keysPath)
	if err != nil {
		t.Fatal(err)
	}

	wantNoReservations(t, d)

	t.Log("Old members prevent the first use, also at a spare that has no link to d.")
	allow := a.newSpare("e").embed()
	conchtest.Wait(t, "a refusal that names both", func() bool {
		err := allow()
		if !errors.Is(err, conch.ErrRefusedChange) {
			t.Fatalf("with old members: %v", err)
		}
		return strings.Contains(err.Error(), "on c, d:")
	})

	t.Log("Members that are down do not prevent it, and grant nothing until they are upgraded.")
	c.peer.Kill()
	d.peer.Kill()
	conchtest.Wait(t, "the mark", func() bool { return allow() == nil })
	c.start(old)
	d.start(old)
	for _, m := range []*machine{c, d} {
		conchtest.Wait(t, "the advice to upgrade", func() bool {
			code, out, _ := runConch(t, "status", "--addr", m.socket)
			return code != exit.OK && strings.Contains(out, "upgrade it")
		})
		lock(m, "5s", exit.NotAcquired)
	}
	lock(a, "30s", exit.OK)
	works(c, current)
	works(d, current)

	a.keepsOldClientWaiting(old, d)

	t.Log("The old release cannot join any more.")
	f := a.newSpare("f")
	f.refusesToStart(old, "upgrade Conch")
	if members := a.await("voters", ""); strings.Contains(members, f.flag("--advertise")) {
		t.Errorf("f was admitted: %s", members)
	}
	works(f, current)

	t.Log("A downgrade is refused, even with the keys from before, and does no harm.")
	d.refusesToStart(old, "upgrade this machine")
	c.refusesToStart(old, "upgrade this machine")
	if err := os.WriteFile(keysPath, oldKeys, 0o600); err != nil {
		t.Fatal(err)
	}
	c.refusesToStart(old, "voters is 259")
	works(c, current)
}

func wantNoReservations(t *testing.T, old *machine) {
	t.Helper()
	t.Log("An old peer gives no long lease, no detached lock and no step, and no plain hold instead.")
	for _, line := range []string{"lock x --lease 5m -- echo ran", "acquire x --for 5m", "lock x --owner me -- echo ran"} {
		p := conchtest.Start(t, old.socket, strings.Fields(line)...)
		if code := p.Wait(); code != 1 || p.Out.Len() > 0 || !strings.Contains(p.Printed(), "upgrade all members") {
			t.Errorf("%s exits with %d: %s", line, code, p.Printed())
		}
	}
}
