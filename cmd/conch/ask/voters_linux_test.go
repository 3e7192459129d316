package ask

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/system"
)

// estate is up to six real managed peers, a to f, that share one configuration.
type estate struct {
	t     *testing.T
	dir   string
	ttl   time.Duration
	addrs []string // Six are for links, and six for gossip.
	serf  bool
	peers map[string]*child.Process
}

func newEstate(t *testing.T, ttl time.Duration, serf bool) *estate {
	dir := system.ShortDir(t)
	addrs, err := loopback.Free(12)
	if err != nil {
		t.Fatal(err)
	}
	e := &estate{t, dir, ttl, addrs, serf, map[string]*child.Process{}}
	t.Cleanup(func() {
		for name, p := range e.peers {
			if t.Failed() {
				t.Logf("%s: %s", name, p.Printed())
			}
		}
	})
	for _, name := range []string{"a", "b", "c"} {
		e.must("voters", "init", name, filepath.Join(dir, name))
		e.start(name, "abc")
	}
	return e
}

// at returns NAME=HOST:PORT, or only the name with gossip.
func (e *estate) at(name string) string {
	if e.serf {
		return name
	}
	return name + "=" + e.addrs[name[0]-'a']
}

// flags returns those of a peer that knows some peers.
func (e *estate) flags(name, knows string) []string {
	flags := []string{"--name", name, "--dir", filepath.Join(e.dir, name), "--managed", "--ttl", e.ttl.String(), "--log-level", "warn"}
	if e.serf {
		flags = append(flags, "--voters", "a,b,c", "--listen", e.addrs[name[0]-'a'], "--serf-addr", e.addrs[6+name[0]-'a'])
	}
	for _, other := range knows {
		if e.serf {
			flags = append(flags, "--join", e.addrs[6+other-'a'])
		} else {
			flags = append(flags, "--peer", e.at(string(other)))
		}
	}
	return flags
}

func (e *estate) start(name, knows string) {
	e.peers[name] = conchtest.Spawn(e.t, os.Args[0], append([]string{"peer"}, e.flags(name, knows)...)...)
	conchtest.Wait(e.t, "peer "+name, func() bool {
		code, _, _ := runConch(e.t, "peers", "--addr", e.sockets(name))
		return code == 0 || e.peers[name].Ended()
	})
}

func (e *estate) stop(name string, signal syscall.Signal) {
	if err := e.peers[name].Process.Signal(signal); err != nil {
		e.t.Fatal(err)
	}
	e.peers[name].Wait()
}

func (e *estate) sockets(names string) string {
	var list []string
	for _, name := range names {
		list = append(list, "unix:"+filepath.Join(e.dir, string(name), "conch.sock"))
	}
	return strings.Join(list, ",")
}

func (e *estate) must(args ...string) string {
	e.t.Helper()
	code, out, stderr := runConch(e.t, args...)
	if code != 0 {
		e.t.Fatalf("conch %v: exit %d: %s%s", args, code, out, stderr)
	}
	return out
}

// change runs conch voters at a peer.
func (e *estate) change(at string, args ...string) string {
	e.t.Helper()
	began := time.Now()
	out := e.must(slices.Concat([]string{"voters"}, args, []string{"--addr", e.sockets(at)})...)
	e.t.Logf("%v took %s", args, time.Since(began).Round(time.Millisecond))
	return out
}

// ready waits until the peers are ready.
func (e *estate) ready(names string) {
	for _, name := range names {
		conchtest.Wait(e.t, "peers to be ready", func() bool {
			code, _, _ := runConch(e.t, "status", "--addr", e.sockets(string(name)))
			return code == 0
		})
	}
}

// tally is what the programs of a load have seen.
type tally struct {
	mu      sync.Mutex
	count   int // It is the note of the lock "counter".
	token   conch.Token
	jobs    []string // These have run once.
	longest time.Duration
}

// use counts in a note, reads the count within a shared hold, and runs a new job.
func (y *tally) use(ctx context.Context, c *client.Client, job string) error {
	for _, write := range []bool{true, false} {
		take, began := c.RWMutex("counter").RLock, time.Now()
		if write {
			take = c.RWMutex("counter").Lock
		}
		hold, err := take(ctx)
		if err != nil {
			return err
		}
		if err := errors.Join(y.inside(ctx, hold, write, time.Since(began)), hold.Unlock()); err != nil {
			return err
		}
	}
	err := c.Mutex(job).Do(ctx, func(context.Context, conch.Token) error { return nil }, conch.Once("key"))
	y.mu.Lock()
	defer y.mu.Unlock()
	y.jobs = append(y.jobs, job)
	return err
}

func (y *tally) inside(ctx context.Context, hold *conch.Hold, write bool, waited time.Duration) error {
	note, err := hold.Note(ctx)
	if !write && errors.Is(err, conch.ErrNoteUncertain) {
		return nil
	}
	y.mu.Lock()
	defer y.mu.Unlock()
	y.longest = max(y.longest, waited)
	if n, _ := strconv.Atoi(string(note)); err != nil || n != y.count || hold.Token() <= y.token {
		return fmt.Errorf("token %d after %d finds the count %d instead of %d: %w", hold.Token(), y.token, n, y.count, err)
	}
	if !write {
		return nil
	}
	y.count, y.token = y.count+1, hold.Token()
	return hold.SetNote(ctx, []byte(strconv.Itoa(y.count)))
}

// load starts a program at each of some peers. They stop with the function that it returns.
func (e *estate) load(y *tally, names string) (stop func()) {
	var all sync.WaitGroup
	done := make(chan struct{})
	for _, name := range names {
		all.Go(func() {
			c, err := client.Dial(e.t.Context(), client.Config{Addr: e.sockets(string(name))})
			for tick := time.Tick(50 * time.Millisecond); err == nil; {
				select {
				case <-tick:
					err = y.use(e.t.Context(), c, fmt.Sprint("job ", string(name), time.Now().UnixNano()))
				case <-done:
					_ = c.Close()
					return
				}
			}
			e.t.Errorf("the program at %c: %v", name, err)
		})
	}
	stop = sync.OnceFunc(func() {
		close(done)
		all.Wait()
	})
	e.t.Cleanup(stop)
	return stop
}

// Real peers under load go from abc to abcde to def, and to four times the TTL and back. Three
// commands keep their holds throughout, and no note is lost. The short form only replaces c by d.
func TestVotersChangeUnderLoad(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	for _, serf := range longtest.Pick(nil, []bool{false}, []bool{false, true}) {
		t.Run(fmt.Sprint("gossip=", serf), func(t *testing.T) {
			t.Parallel()
			changeUnderLoad(newEstate(t, longtest.Pick(0, 2*time.Second, 5*time.Second), serf))
		})
	}
}

func changeUnderLoad(e *estate) {
	t, y, last := e.t, new(tally), "abd"
	e.ready("abc")
	holders := make(map[*child.Process]string) // Each had said this when it had entered.
	for _, args := range [][]string{{"lock", "whole"}, {"lock", "shared", "--shared"}, {"lead", "leader", "--note", "here"}} {
		p := conchtest.Spawn(t, os.Args[0], append(args, "--addr", e.sockets("cbadef"), "--", "sh", "-c", `echo "in $CONCH_TOKEN."; exec cat`)...)
		if p.Await(".\n"); args[0] == "lead" {
			p.Await("with token") // It comes through another pipe.
		}
		holders[p] = p.Printed()
	}
	stop := e.load(y, "abc")
	e.start("d", "abcd")
	if longtest.Deep() {
		e.change("a", "add", e.at("d"))
		e.start("e", "abcde")
		e.change("b", "add", e.at("e"))
		stopNew := e.load(y, "de")
		e.change("a", "remove", "a")
		e.change("d", "remove", "b")
		e.start("f", "cdef")
		e.change("e", "replace", "c", e.at("f"))
		stop()
		for _, name := range []string{"c", "b", "a"} {
			e.stop(name, syscall.SIGTERM)
			e.change("d", "remove", name)
		}
		stop, last = stopNew, "def"
	} else {
		e.change("a", "replace", "c", e.at("d"))
	}
	e.change("d", "ttl", longtest.Pick(0, 2*e.ttl, 4*e.ttl).String())
	e.change("d", "ttl", e.ttl.String())
	if longtest.Deep() { // This step waits until the long leases are over.
		e.change("d", "ttl", (e.ttl + time.Millisecond).String())
	}
	stop()
	for p, first := range holders {
		if said := p.Printed(); p.Ended() || said != first {
			t.Errorf("%v was disturbed: %s", p.Args[1:3], said)
		}
	}
	e.stop(last[:1], syscall.SIGKILL)
	e.findsAll(y, last[1:2])
	t.Logf("%d counts and %d jobs; the longest wait for a lock was %s", y.count, len(y.jobs), y.longest.Round(time.Millisecond))
}

// findsAll wants a peer to know the count, and that each job has run.
func (e *estate) findsAll(y *tally, at string) {
	if got := strings.TrimSpace(e.must("note", "get", "counter", "--addr", e.sockets(at))); got != strconv.Itoa(y.count) || y.count == 0 {
		e.t.Errorf("the note is %s after %d counts", got, y.count)
	}
	list := e.must("jobs", "--addr", e.sockets(at))
	for _, job := range y.jobs {
		if !strings.Contains(list, job) {
			e.t.Fatalf("%s is forgotten", job)
		}
	}
}
