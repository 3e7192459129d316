package gate_test

import (
	"bytes"
	"context"
	"log"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
)

func TestJobRidesOutAnOutage(t *testing.T) {
	t.Parallel()
	for name, outage := range map[string]func(c cluster, holder *client.Client) (end func()){
		"client is cut off": func(c cluster, holder *client.Client) func() {
			c.CutClient(holder)
			return func() { c.HealClient(holder) }
		},
		"peer is cut off": func(c cluster, _ *client.Client) func() {
			c.Cut("a")
			return func() { c.Heal("a") }
		},
		"all voters are dead": func(c cluster, _ *client.Client) func() {
			c.Crash("a")
			c.Crash("b")
			c.Crash("c")
			return func() { c.Restart("a"); c.Restart("b"); c.Restart("c") }
		},
	} {
		t.Run(name, func(t *testing.T) {
			run(t, func(c cluster) {
				holder, warnings := c.Client("a"), make(chan string, 10)
				job := []conch.Option{conch.WithLease(5 * time.Minute), conch.Once("key")}
				h := c.lock(holder.Mutex("x").With(job...), conch.WithWarnings(func(text string) { warnings <- text }))
				second := make(chan error, 1)
				go func() { _, err := c.at("d").Lock(c.t.Context(), job...); second <- err }()
				pass(29 * time.Second)
				time.AfterFunc(4*time.Minute, outage(c, holder))
				c.want(h.Complete(c.t.Context()), nil) // The job ends during the outage.
				if pass(2 * time.Minute); len(second) > 0 || len(warnings) != 2 {
					c.t.Fatalf("%d other starts have ended, and there were %d warnings", len(second), len(warnings))
				}
				c.want(h.Unlock(), nil)
				c.want(<-second, conch.ErrDone)
				c.tries(c.at("b"), nil)
			})
		})
	}
}

func TestLeaseEndsBeforeTheNextHolder(t *testing.T) {
	both(t, func(c cluster, at func(string) *conch.Mutex) {
		h, rival := c.lock(at("d"), conch.WithLease(time.Minute)), c.rival(at("a"))
		c.waits(rival, time.Minute)
		c.Cut("d")
		next := c.enters(rival, time.Minute+ttl)
		c.want(context.Cause(h.Context()), conch.ErrLost)
		if next.Token() <= h.Token() || time.Now().Before(h.Deadline()) {
			c.t.Errorf("token %d has entered after token %d, which lasts until %s", next.Token(), h.Token(), h.Deadline())
		}
		c.Heal("d")
		c.want(h.Unlock(), conch.ErrLost)
		c.want(next.Unlock(), nil)
	})
}

func TestForceNeverShortensALease(t *testing.T) {
	both(t, func(c cluster, at func(string) *conch.Mutex) {
		h, rival := c.lock(at("d"), conch.WithLease(time.Hour)), c.rival(at("a"))
		_, err := c.Client("b").AskHolder(c.soon(), "x", operator)
		c.want(err, conch.ErrSilent)
		_, err = c.Peer("b").EndHold(c.soon(), "x", h.Token(), operator)
		c.want(err, nil)
		c.waits(rival, 11*time.Second)
		cause := context.Cause(h.Context())
		if c.want(cause, conch.ErrLost); !strings.Contains(cause.Error(), operator.Reason) {
			c.t.Errorf("the holder is told: %v", cause)
		}
		c.want(h.Unlock(), conch.ErrLost)
		c.enters(rival, time.Second)
	})
}

func TestUnlockReportsARemoval(t *testing.T) {
	run(t, func(c cluster) {
		h := c.lock(c.at("d"), conch.WithLease(time.Hour))
		_, err := c.Peer("b").ForceUnlock(c.soon(), "x", conch.Force{Now: true}, operator)
		c.want(err, nil)
		c.want(h.Unlock(), conch.ErrLost)
	})
}

func TestNotesUnderALease(t *testing.T) {
	both(t, func(c cluster, at func(string) *conch.Mutex) {
		h := c.lock(at("d"), conch.WithLease(time.Hour))
		c.want(h.SetNote(c.soon(), []byte("first")), nil)
		c.want(c.Client("b").SetNote(c.soon(), "x", h.Token(), []byte("second"), operator), nil)
		if note, err := h.Note(c.soon()); string(note) != "second" {
			c.t.Errorf("the note is %q: %v", note, err)
		}
		if shown, err := c.Peer("c").Leader(c.soon(), "x"); shown.Note != "second" || conch.Token(shown.Token) != h.Token() {
			c.t.Errorf("the holder is %+v: %v", shown, err)
		}
		c.want(h.Downgrade(), conch.ErrNotShared)
		c.tries(at("a"), conch.ErrTaken)
		c.want(h.Unlock(), nil)
		c.want(h.Unlock(), conch.ErrUnlocked)
	})
}

func TestCloseReleasesOnlyLeases(t *testing.T) {
	run(t, func(c cluster) {
		for _, locks := range []conch.Locks{c.Client("a"), c.Peer("d")} {
			h := c.lock(locks.Mutex("x"), conch.WithLease(time.Hour))
			c.want(locks.Mutex("y").Reservation("build").Acquire(c.soon(), time.Hour), nil)
			c.want(locks.Close(), nil)
			c.want(h.Unlock(), conch.ErrClosed)
			c.tries(c.at("b"), nil)
			c.tries(c.Peer("b").Mutex("y"), conch.ErrTaken)
		}
		h := c.lock(c.at("a"), conch.WithLease(time.Hour))
		c.Crash("a")
		c.waits(c.rival(c.at("b")), 4*ttl)
		c.want(h.Unlock(), conch.ErrLost)
	})
}

// This test changes the default logger, so it does not run in parallel.
func TestFailingRenewalsAreLoggedByDefault(t *testing.T) {
	var logged bytes.Buffer
	defer log.SetOutput(log.Writer())
	log.SetOutput(&logged)
	runAlone(t, func(c cluster) {
		h := c.lock(c.at("d"), conch.WithLease(5*time.Minute))
		c.Cut("d")
		pass(2 * time.Minute)
		c.Heal("d")
		pass(time.Minute)
		c.want(h.Unlock(), nil)
	})
	if !strings.Contains(logged.String(), "cannot renew the lease") {
		t.Errorf("the log has no warning:\n%s", &logged)
	}
}

func TestCloseEndsTheWaitForALease(t *testing.T) {
	run(t, func(c cluster) {
		h, waiter := c.lock(c.at("a")), c.Client("b")
		time.AfterFunc(4*ttl, func() { _ = waiter.Close() })
		_, err := waiter.Mutex("x").Lock(c.within(5*ttl), conch.WithLease(time.Hour))
		c.want(err, conch.ErrClosed)
		c.want(h.Unlock(), nil)
	})
}
