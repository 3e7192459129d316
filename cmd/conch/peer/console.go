package peer

import (
	"bufio"
	"context"
	"errors"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/health/probe"
)

const consoleHelp = `lock NAME     wait for the lock and take it
unlock NAME   release it, or stop waiting for it
why NAME      show who holds it, and who is waiting for what
status        show whether locks can be acquired, the peers, and all locks
peers         show the peers
quit          stop this peer
help          show this list`

// console carries out typed commands. Each lock can be held or wanted by it
// once.
type console struct {
	peer *conch.Peer
	out  *show.Lines
	quit func() // ends the peer

	mu    sync.Mutex
	locks map[string]*typedLock
}

// typedLock is a lock that somebody typed a command for.
type typedLock struct {
	hold   *conch.Hold        // nil while waiting
	cancel context.CancelFunc // ends the waiting
}

// typed is a line of the input, or the error that has ended it.
type typed struct {
	line string
	err  error
}

// readLines passes on the input until it ends, which ends nothing else.
func readLines(in io.Reader, lines chan<- typed) {
	scanner := bufio.NewScanner(in)
	for scanner.Scan() {
		lines <- typed{line: scanner.Text()}
	}
	if err := scanner.Err(); err != nil {
		lines <- typed{err: err}
	}
}

// serve carries out commands until ctx ends.
func (c *console) serve(ctx context.Context, lines <-chan typed) {
	for {
		select {
		case <-ctx.Done():
			return
		case t := <-lines:
			if t.err == nil {
				c.do(ctx, t.line)
			} else if ctx.Err() == nil {
				c.out.Printf("no more commands are read: %v", t.err)
			}
		}
	}
}

// do carries out one line.
func (c *console) do(ctx context.Context, line string) {
	verb, name, _ := strings.Cut(strings.TrimSpace(line), " ")
	name, err := algo.LockName(name)
	named := verb == "lock" || verb == "unlock" || verb == "why"
	switch {
	case verb == "":
	case named && name == "":
		c.out.Printf("%s what? Write %s NAME", verb, verb)
	case named && err != nil:
		c.out.Printf("%v", err)
	case verb == "lock":
		c.lock(ctx, name)
	case verb == "unlock":
		c.unlock(name)
	case verb == "why":
		c.show(ctx, verb, name)
	case verb == "status", verb == "peers":
		c.show(ctx, verb, "")
	case verb == "quit", verb == "exit":
		c.quit()
	case verb == "help":
		c.out.Printf("%s", consoleHelp)
	default:
		c.out.Printf("unknown command %q; type help for the commands", verb)
	}
}

// lock waits for a lock in the background.
func (c *console) lock(ctx context.Context, name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.locks[name] != nil {
		c.out.Printf("%s: you already hold it or wait for it", name)
		return
	}
	ctx, cancel := context.WithCancel(ctx)
	l := &typedLock{cancel: cancel}
	c.locks[name] = l
	c.out.Tell(show.Event{Kind: "waiting", Lock: name}, "%s: waiting", name)
	go c.wait(ctx, name, l)
}

func (c *console) wait(ctx context.Context, name string, l *typedLock) {
	asked := time.Now()
	hold, err := c.peer.Mutex(name).Lock(ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case errors.Is(err, context.Canceled):
		c.out.Tell(show.Event{Kind: "cancelled", Lock: name}, "%s: gave up", name)
	case err != nil:
		c.out.Tell(show.Event{Kind: "cancelled", Lock: name}, "%v", err)
	case ctx.Err() != nil: // entered and given up at the same moment
		hold.Unlock()
		c.out.Tell(show.Event{Kind: "cancelled", Lock: name}, "%s: gave up", name)
	default:
		l.hold = hold
		context.AfterFunc(hold.Context(), func() { c.ended(name, l) })
		c.out.Tell(eventOf("acquired", hold), "%s: entered after %s, token %d", name, time.Since(asked).Round(100*time.Microsecond), hold.Token())
		return
	}
	delete(c.locks, name)
}

// eventOf returns an event about a hold.
func eventOf(kind string, hold *conch.Hold) show.Event {
	return show.Event{Kind: kind, Lock: hold.Lock(), Token: uint64(hold.Token())}
}

// ended says that a hold is lost, if that is how it has ended. Nobody here works
// inside, so the lock can go on at once.
func (c *console) ended(name string, l *typedLock) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := l.hold.Unlock(); c.locks[name] == l && errors.Is(err, conch.ErrLost) {
		delete(c.locks, name)
		c.out.Tell(eventOf("lost", l.hold), "%s: %v", name, err)
	}
}

func (c *console) unlock(name string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	l := c.locks[name]
	switch {
	case l == nil:
		c.out.Printf("%s: you neither hold it nor wait for it", name)
	case l.hold == nil:
		l.cancel() // wait says the rest
	default:
		delete(c.locks, name)
		l.cancel()
		if err := l.hold.Unlock(); err != nil {
			c.out.Tell(eventOf("lost", l.hold), "%s: %v", name, err)
			return
		}
		c.out.Tell(eventOf("released", l.hold), "%s: left", name)
	}
}

// show prints what the peer knows of the cluster, as conch status and its like do.
func (c *console) show(ctx context.Context, verb, name string) {
	v, err := c.peer.Look(ctx, name)
	if err != nil {
		c.out.Printf("%v", err)
		return
	}
	var text strings.Builder
	s := c.peer.Status()
	switch verb {
	case "status":
		probe.AddStores(&s.Health, &v)
		_ = show.Status(&text, &s, &v) // A strings.Builder does not fail.
	case "peers":
		show.Peers(&text, &s, v.At)
	case "why":
		show.WhyInConsole(&text, &v, name)
	}
	e := show.Event{Kind: verb, Lock: name, Peers: new(show.RollOf(&s, v.At)), View: &v}
	c.out.Tell(e, "%s", strings.TrimSuffix(text.String(), "\n"))
}
