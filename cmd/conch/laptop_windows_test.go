package main

import (
	"path/filepath"
	"strings"
	"testing"
	"unsafe"

	"golang.org/x/sys/windows"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/system"
)

// laptop is the home directory of a user who types commands.
type laptop struct {
	t    *testing.T
	home string
}

func (l laptop) start(args ...string) *child.Process {
	l.t.Helper()
	cmd := child.Self(args...)
	cmd.Dir = l.home
	return child.Start(l.t, cmd, "USERPROFILE="+l.home, "XDG_RUNTIME_DIR=", "TMP="+l.home)
}

// says wants a command to end with a code and to print a text. It returns the standard output.
func (l laptop) says(code int, text string, args ...string) string {
	l.t.Helper()
	p := l.start(args...)
	if p.Exits(code); !strings.Contains(p.Printed(), text) {
		l.t.Fatalf("conch %q does not say %q:\n%s", args, text, p.Printed())
	}
	return p.Out.String()
}

func (l laptop) awaitPeer(args ...string) {
	l.t.Helper()
	conchtest.Wait(l.t, "the peer to be ready", func() bool { return l.start(append([]string{"status"}, args...)...).Wait() == exit.OK })
}

func freeAddrs(t *testing.T, n int) []string {
	t.Helper()
	addrs, err := loopback.Free(n)
	if err != nil {
		t.Fatal(err)
	}
	return addrs
}

func TestLocalClusterOnWindows(t *testing.T) {
	t.Parallel()
	l := laptop{t, system.ShortDir(t)}
	job := func(line string) []string {
		return []string{"lock", "report", "--schedule", "0 3 1 1 *", "--zone", "Europe/Berlin", "--attempts", "2", "--shell", line}
	}
	l.says(exit.NoPeer, "conch init", "status")
	peer := l.start("init", "--local")
	l.awaitPeer()
	l.says(3, "", job("exit 3")...)
	l.says(exit.OK, "report runs", job("echo %CONCH_LOCK% runs")...)
	l.says(exit.OK, "", job("exit 4")...) // The job is done, so it cannot fail.
	l.says(exit.OK, "report", "jobs")

	system.NeedSocketFiles(t)
	peer.Kill()
	peer = l.start("peer")
	l.awaitPeer()
	l.says(exit.OK, "", job("exit 5")...)
	l.says(exit.OK, "has ended", "leave", "--yes")
	peer.Exits(exit.OK)
}

// The owner is whoever reaches a socket in the state directory.
func TestInviteOnWindows(t *testing.T) {
	t.Parallel()
	l, addrs := laptop{t, system.ShortDir(t)}, freeAddrs(t, 4)
	atA, atB := "--addr=unix:"+filepath.Join("a", "conch.sock"), "--addr=unix:b.sock"
	l.start("init", "--name", "a", "--dir", "a", "--advertise", addrs[0], "--serve", addrs[1])
	l.awaitPeer(atA)
	invitation := l.says(exit.OK, "conch-invite-", "invite", atA)
	l.start("join", strings.TrimSpace(invitation), "--name", "b", "--dir", "b", "--advertise", addrs[2], "--serve", addrs[3], "--socket", "b.sock")
	l.awaitPeer(atB)
	l.says(exit.Denied, "private state directory", "invite", atB)
	l.says(exit.OK, "conch-client-", "invite", "--client", "billing", atA)
	l.says(exit.OK, "b is no longer a member", "remove", "b", atA)
}

// A directory that exists keeps its access list. If that admits others, its socket identifies nobody.
func TestSharedDirectoryOnWindows(t *testing.T) {
	t.Parallel()
	l, addrs := laptop{t, system.ShortDir(t)}, freeAddrs(t, 2)
	dir := filepath.Join(l.home, "a")
	everybody, err := windows.SecurityDescriptorFromString("D:(A;OICI;FA;;;WD)")
	if err == nil {
		err = windows.CreateDirectory(windows.StringToUTF16Ptr(dir), &windows.SecurityAttributes{Length: uint32(unsafe.Sizeof(windows.SecurityAttributes{})), SecurityDescriptor: everybody})
	}
	if err != nil {
		t.Fatal(err)
	}
	list := func() string {
		d, err := windows.GetNamedSecurityInfo(dir, windows.SE_FILE_OBJECT, windows.DACL_SECURITY_INFORMATION)
		if err != nil {
			t.Fatal(err)
		}
		return d.String()
	}
	before, at := list(), "--addr=unix:"+filepath.Join("a", "conch.sock")
	peer := l.start("init", "--name", "a", "--dir", "a", "--advertise", addrs[0], "--serve", addrs[1])
	l.awaitPeer(at)
	if after := list(); after != before {
		t.Fatalf("the access list %s has become %s", before, after)
	}
	peer.Await("is not private")
	l.says(exit.Denied, "private state directory", "invite", at)
}
