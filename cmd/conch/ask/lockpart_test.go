//go:build unix

package ask

import (
	"bufio"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/lab/loopback"
)

// job is a command that takes part itself, has the lock, and lasts until its stdin ends.
type job struct {
	*exec.Cmd
	in io.Closer
}

func startJob(t *testing.T, lock string, flags []string, files ...*os.File) *job {
	t.Helper()
	j := &job{Cmd: exec.Command(os.Args[0], append(append([]string{"lock", lock}, flags...), "--", "sh", "-c", "echo in; exec cat")...)}
	j.ExtraFiles, j.Stderr = files, os.Stderr
	j.in, _ = j.StdinPipe()
	out, _ := j.StdoutPipe()
	if err := j.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { j.end() })
	if line, err := bufio.NewReader(out).ReadString('\n'); line != "in\n" {
		t.Fatalf("the job for %s says %q: %v", lock, line, err)
	}
	return j
}

func (j *job) end() error {
	j.in.Close()
	return j.Wait()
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
	r := startLock(t, "", append(append([]string{"x", "--try"}, flags...), "--", "true")...)
	if code := r.end(); code != exit.NotAcquired || !strings.Contains(r.err.String(), "held at d for") {
		t.Errorf("--try: exit %d, %s", code, r.err.String())
	}
	if err := first.end(); err != nil {
		t.Errorf("the first job: %v", err)
	}
	given.SetReadDeadline(time.Now().Add(time.Minute))
	if _, err := io.ReadAll(given); err != nil {
		t.Errorf("a file of the first job is still open: %v", err)
	}
	r = startLock(t, "", append(append([]string{"x"}, flags...), "--", "true")...)
	if code := r.end(); code != 0 {
		t.Errorf("the next one: exit %d, %s", code, r.err.String())
	}
	if err := second.end(); err != nil {
		t.Errorf("the second job: %v", err)
	}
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
		r := startLock(t, "", append(append([]string{how}, flags...), "--", "true")...)
		if code := r.end(); code != exit.NotAcquired {
			t.Fatalf("%s: exit %d, %s", how, code, r.err.String())
		}
		return r.err.String()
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
	var next []*exec.Cmd
	for _, name := range []string{"lead", "lock"} {
		c := exec.Command(os.Args[0], append(append([]string{name}, flags...), "--", "true")...)
		said, _ := c.StderrPipe()
		if err := c.Start(); err != nil {
			t.Fatal(err)
		}
		if line, _ := bufio.NewReader(said).ReadString('\n'); !strings.HasPrefix(line, "conch "+name+": waiting for the name of the peer") {
			t.Errorf("it says %q", line)
		}
		go io.Copy(io.Discard, said)
		next = append(next, c)
	}
	next[0].Process.Kill() // it would go on and on
	next[0].Wait()
	l.Close()
	if err := next[1].Wait(); err != nil {
		t.Error(err)
	}
}
