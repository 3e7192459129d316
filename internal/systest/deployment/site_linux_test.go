package deployment

import (
	"bufio"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/testkit/child"
)

// patience only turns a test that hangs into one that says what is missing.
const patience = 5 * time.Minute

// A site is everything around the shop: a cluster, a database and the log. Only the test's goroutine
// uses it, apart from record.
type site struct {
	t        *testing.T
	dir      string
	shop     shop
	database *database
	peers    []*peer
	locks    *client.Client // only looks at the locks
	replicas []*replica     // those that have started and were not told to end

	log     *os.File
	unread  *bufio.Reader
	partial string // the beginning of a line that is still being written
	events  []event
	judge   judge
}

func newSite(t *testing.T, shop shop) *site {
	dir, err := os.MkdirTemp("", "shop") // The path of t.TempDir is too long for sockets.
	check(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	s := &site{t: t, dir: dir, shop: shop, database: newDatabase(t)}

	s.log, err = os.OpenFile(s.path("log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600)
	check(t, err)
	reader, err := os.Open(s.path("log"))
	check(t, err)
	s.unread = bufio.NewReader(reader)
	t.Cleanup(func() {
		s.log.Close()
		reader.Close()
		if t.Failed() {
			t.Logf("the last events: %v", s.events[max(0, len(s.events)-40):])
		}
	})

	s.foundCluster()
	return s
}

func (s *site) path(name string) string { return filepath.Join(s.dir, name) }

// start runs a command in a process group of its own. If the test fails, it shows what the command has
// printed.
func (s *site) start(name string, cmd *exec.Cmd, env ...string) *child.Process {
	cmd.Env = environment()
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	p := child.Start(s.t, cmd, env...)
	s.t.Cleanup(func() {
		killGroup(p)
		if s.t.Failed() {
			s.t.Logf("%s has printed:\n%s", name, p.Printed())
		}
	})
	return p
}

func killGroup(p *child.Process) {
	if !p.Ended() {
		_ = syscall.Kill(-p.Process.Pid, syscall.SIGKILL) // It may have ended by now.
	}
	p.Kill()
}

// environment leaves out the variables that could lead to the user's own cluster.
func environment() []string {
	return slices.DeleteFunc(os.Environ(), func(entry string) bool { return strings.HasPrefix(entry, "CONCH_") })
}

// record adds a line of the test to the log.
func (s *site) record(replica string, words ...string) {
	if _, err := fmt.Fprintln(s.log, replica, 0, strings.Join(words, " ")); err != nil {
		s.t.Error(err)
	}
}

// readLog hands the new lines of the log to the judge, and returns the number of events so far.
func (s *site) readLog() int {
	for {
		text, err := s.unread.ReadString('\n')
		s.partial += text
		if err != nil {
			return len(s.events)
		}
		e := parseEvent(s.partial)
		s.partial = ""
		s.events = append(s.events, e)
		s.judge.read(e)
	}
}

// count returns how many events from an index on match a pattern, in which an empty field matches all.
func (s *site) count(from int, pattern event) (n int) {
	matches := func(want, got string) bool { return want == "" || want == got }
	for _, e := range s.events[from:] {
		sameAction := matches(pattern.verb, e.verb) && matches(pattern.subject, e.subject) && matches(pattern.detail, e.detail)
		if sameAction && matches(pattern.replica, e.replica) {
			n++
		}
	}
	return n
}

// until waits for a condition. The test fails if meanwhile the judge finds a fault, or a replica exits.
func (s *site) until(what string, holds func() bool) {
	s.t.Helper()
	limit, again := time.After(patience), time.Tick(100*time.Millisecond)
	for {
		s.readLog()
		if holds() {
			return
		}

		s.requireNoFault()
		for _, r := range s.replicas {
			if r.Ended() {
				s.t.Fatalf("%s has exited before %s", r.name, what)
			}
		}
		select {
		case <-again:
		case <-limit:
			s.t.Fatalf("waited in vain until %s", what)
		}
	}
}

// await waits for an event from an index on.
func (s *site) await(from int, pattern event) {
	s.t.Helper()
	s.until(fmt.Sprint("the log has ", pattern), func() bool { return s.count(from, pattern) > 0 })
}

func (s *site) requireNoFault() {
	s.t.Helper()
	if len(s.judge.faults) > 0 {
		s.t.Fatalf("the judge says:\n%s", strings.Join(s.judge.faults, "\n"))
	}
}

// A database records the steps of migrations. It has no lock, and a step lasts until the test ends it.
type database struct {
	addr   string
	taken  atomic.Int32
	finish map[string]chan struct{} // by the number of the step
}

func newDatabase(t *testing.T) *database {
	db := &database{finish: map[string]chan struct{}{"1": make(chan struct{}), "2": make(chan struct{})}}
	mux := http.NewServeMux()
	mux.HandleFunc("/steps", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, db.taken.Load()) })
	mux.HandleFunc("/steps/{step}", func(_ http.ResponseWriter, r *http.Request) {
		select {
		case <-db.finish[r.PathValue("step")]:
			db.taken.Add(1)
		case <-r.Context().Done():
		}
	})
	// Other work takes a while, so that an overlap can show and the requests leave the machine some time.
	mux.HandleFunc("/work", func(http.ResponseWriter, *http.Request) { <-time.After(50 * time.Millisecond) })

	server := httptest.NewServer(mux)
	t.Cleanup(func() {
		server.CloseClientConnections()
		server.Close()
	})
	db.addr = server.Listener.Addr().String()
	return db
}

func (db *database) finishStep(step int) { close(db.finish[strconv.Itoa(step)]) }
