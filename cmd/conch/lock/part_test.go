//go:build unix

package lock

import (
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/testkit/child"
)

// startJob starts a command that takes part itself, has the lock, and lasts until its stdin ends.
func startJob(t *testing.T, lock string, flags []string, files ...*os.File) *child.Process {
	t.Helper()
	cmd := child.Self(append(append([]string{"lock", lock}, flags...), "--", "sh", "-c", "echo in; exec cat")...)
	cmd.ExtraFiles = files
	job := child.Start(t, cmd)
	job.Expect("in")
	return job
}

// Jobs of one machine that take part themselves do not get in each other's way, and each ends
// when it wants to. With the last one nothing is left.
func TestLockJobsOverlap(t *testing.T) {
	t.Parallel()
	addrs, err := loopback.Free(1)
	if err != nil {
		t.Fatal(err)
	}
	flags := []string{"--name", "d", "--peer", "d=" + addrs[0], "--ttl", "1m"}
	given, file, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	defer given.Close()
	first := startJob(t, "x", flags, file)
	file.Close()
	second := startJob(t, "y", flags)
	r := conchtest.StartLock(t, "", append(append([]string{"x", "--try"}, flags...), "--", "true")...)
	if code := r.Wait(); code != exit.NotAcquired || !strings.Contains(r.Err.String(), ", through peer d") {
		t.Errorf("--try: exit %d, %s", code, r.Err.String())
	}
	first.Finish()
	if err := given.SetReadDeadline(time.Now().Add(time.Minute)); err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadAll(given); err != nil {
		t.Errorf("a file of the first job is still open: %v", err)
	}
	r = conchtest.StartLock(t, "", append(append([]string{"x"}, flags...), "--", "true")...)
	if code := r.Wait(); code != 0 {
		t.Errorf("the next one: exit %d, %s", code, r.Err.String())
	}
	second.Finish()
	l, err := net.Listen("tcp", addrs[0])
	if err != nil {
		t.Fatalf("after the last job: %v", err)
	}
	l.Close()
}

// Where something else has the peer's address, a job waits for its turn, or says that it does
// not get the lock.
func TestLockNameTaken(t *testing.T) {
	t.Parallel()
	addrs, err := loopback.Free(1)
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", addrs[0])
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	flags := []string{"x", "--name", "d", "--peer", "d=" + addrs[0]}
	refusal := func(how string) string {
		r := conchtest.StartLock(t, "", append(append([]string{how}, flags...), "--", "true")...)
		if code := r.Wait(); code != exit.NotAcquired {
			t.Fatalf("%s: exit %d, %s", how, code, r.Err.String())
		}
		return r.Err.String()
	}
	if said := refusal("--try"); !strings.Contains(said, "address already in use") {
		t.Errorf("--try: %s", said)
	}
	// On a busy machine, a short wait is over before the peer in the background has started.
	said := refusal("--wait=1ms")
	for wait := 2 * openTime; wait < time.Minute && strings.Contains(said, "no answer within") && !strings.Contains(said, "in use"); wait *= 2 {
		said = refusal("--wait=" + wait.String())
	}
	if !strings.Contains(said, "address already in use") {
		t.Errorf("--wait: %s", said)
	}
	var next []*child.Process
	for _, name := range []string{"lead", "lock"} {
		c := child.Start(t, child.Self(append(append([]string{name}, flags...), "--", "true")...))
		if line := c.ErrLine(); !strings.HasPrefix(line, "conch "+name+": waiting until the peer's address is free") {
			t.Errorf("it says %q", line)
		}
		next = append(next, c)
	}
	next[0].Kill() // it would go on and on
	l.Close()
	next[1].Exits(0)
}
