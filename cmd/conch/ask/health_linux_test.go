package ask

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// tells waits until a command at a peer has an exit code, and prints text that matches a pattern.
func (e *estate) tells(at string, code int, pattern string, args ...string) {
	e.t.Helper()
	e.t.Setenv("CONCH_ADDR", "unix:"+filepath.Join(e.dir, at, "conch.sock"))
	var said string
	defer func() {
		if e.t.Failed() {
			e.t.Logf("conch %s has said: %s", args[0], said)
		}
	}()
	conchtest.Wait(e.t, pattern, func() bool {
		got, out, errs := runConch(e.t, args...)
		said = out + errs
		return got == code && regexp.MustCompile(pattern).MatchString(said)
	})
}

// halt stops peers, and waits for their end.
func (e *estate) halt(names string) {
	e.t.Helper()
	for name := range strings.SplitSeq(names, "") {
		if err := e.peers[name].Process.Signal(syscall.SIGTERM); err != nil {
			e.t.Fatal(err)
		}
		e.peers[name].Exits(exit.OK)
	}
}

// wipe starts peers again with empty directories.
func (e *estate) wipe(names string) {
	e.t.Helper()
	e.halt(names)
	for name := range strings.SplitSeq(names, "") {
		if err := os.RemoveAll(filepath.Join(e.dir, name)); err != nil {
			e.t.Fatal(err)
		}
		e.start(name, "abc")
	}
}

func TestCommandsTellOfLostVotes(t *testing.T) {
	longtest.Skip(t)
	e := newEstate(t, time.Second, false)
	e.tells("a", exit.OK, "3 voters, not encrypted, survives 1 failure", "status")
	e.tells("a", exit.OK, "survives 1 failure", "status", "--check")
	e.wipe("b")
	e.tells("a", exit.False, "conch: voter b does not vote", "status", "--check", "--json")
	e.tells("b", exit.False, "conch: peer b is not ready", "status", "--check")
	e.tells("b", exit.False, "NOT READY: b has no vote: .*conch voters replace b b", "status")
	e.tells("a", exit.OK, `(?s)survives no failure\nWARNING: voter b does not vote.*\nb +wiped`, "status")
	e.tells("a", exit.OK, `"majority": true,\s+"survives": 0,`, "status", "--json")
	e.wipe("ac")
	e.tells("a", exit.NotAcquired, "no majority: a, b and c have new state directories and cannot vote.*conch voters init", "lock", "x", "--wait", "1s", "--", "true")
	e.halt("bc")
	e.tells("a", exit.Unknown, "may be held or free: no answer from b, c", "leader", "x")
}

// All machines of a cluster get new addresses, and only their files are corrected.
func TestRenumberedVoters(t *testing.T) {
	longtest.Skip(t)
	e := newEstate(t, time.Second, false)
	e.tells("a", exit.OK, "", "voters", "ttl", "2s")
	e.halt("abc")
	old := regexp.QuoteMeta(e.addrs[1])
	e.addrs, e.ttl = e.addrs[3:], 2*time.Second
	for _, name := range []string{"a", "b", "c"} {
		e.start(name, "abc")
	}
	now := regexp.QuoteMeta(e.addrs[1])
	e.tells("a", exit.OK, `\nb +voter +up +`+now+` +new members are told `+old, "voters")
	e.tells("a", exit.OK, `\nb +up .*`+now, "peers")
	for _, name := range []string{"a", "b", "c"} {
		e.tells("a", exit.OK, name+" moves to", "voters", "address", e.at(name))
	}
	e.tells("c", exit.OK, `\nb +voter +up +`+now+` *\n`, "voters")
}
