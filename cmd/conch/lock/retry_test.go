package lock

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/sys/command"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/testkit/holdkind"
)

// playStart does what conch lock does, with a function in place of the command. The line has the lock and
// the flags. The text is all that Conch prints.
func playStart(ctx context.Context, t *testing.T, from conch.Locks, kind holdkind.Kind, line string, work func() command.Result) (code int, text string) {
	return playArgs(ctx, t, from, kind, strings.Fields(line), work)
}

// playArgs is playStart for arguments that may contain spaces.
func playArgs(ctx context.Context, t *testing.T, from conch.Locks, kind holdkind.Kind, args []string, work func() command.Result) (code int, text string) {
	var said strings.Builder
	var retry *retries
	p, err := parse(ctx, &said, args[0], append(args[1:], kind.Flags()...))
	if err == nil {
		retry, err = p.flags.checkRetry(p.teller.cmd, &p.request)
	}
	if err == nil {
		kind.Mutex(t, from, p.request.lock)
		c := p.contend(from)
		execute := func(ctx context.Context, hold *held) (command.Result, error) {
			result := work()
			return result, new(subprocess).finish(ctx, c, hold, result)
		}
		err = compete(ctx, &lockWork{contender: c, retry: retry, execute: execute})
	}
	end, ok := errors.AsType[exit.Error](err)
	if err != nil && !ok {
		t.Errorf("%s: no exit code: %v", args, err)
	}
	if end.Err != nil {
		said.WriteString(end.Err.Error())
	}
	return end.Code, said.String()
}

func TestMachinesTakeTurnsUntilSuccess(t *testing.T) {
	t.Parallel()
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		c := kind.Cluster(t, 3)
		results := []command.Result{{Code: 3}, {TimedOut: true}, {}}
		var mu sync.Mutex
		var cron sync.WaitGroup
		var last time.Time
		for _, name := range []string{"a", "b", "c"} {
			cron.Go(func() {
				runs := 0
				code, text := playStart(t.Context(), t, c.Client(name), kind, "x --every day --attempts 3 --retry-after 10s", func() (r command.Result) {
					mu.Lock()
					defer mu.Unlock()
					if runs++; time.Since(last).Round(time.Second) < 10*time.Second {
						t.Errorf("a try comes after %v", time.Since(last))
					}
					r, results, last = results[0], results[1:], time.Now()
					return r
				})
				if code != 0 || text != "" || runs != 1 {
					t.Errorf("%s exits with %d after %d runs, and prints %q", name, code, runs, text)
				}
			})
		}
		cron.Wait()
	})
}

func TestRetriesEnd(t *testing.T) {
	t.Parallel()
	const job = " --every day --retry-after 2s "
	failed := command.Result{Code: 3}
	holdkind.Virtual(t, func(t *testing.T, kind holdkind.Kind) {
		c := kind.Cluster(t, 1)
		for _, s := range []struct {
			line       string
			result     command.Result
			runs, code int
			text       string
		}{
			{"limit" + job + "--attempts 3 -E 0", failed, 3, 3, "has used 3 of 3. On this machine, the command has ended with exit code 3"},
			{"limit" + job + "--attempts 3", failed, 0, exit.NotAcquired, "no attempts are left"},
			{"wait" + job + "--wait 4s -E 0", failed, 2, 3, "--wait"},
			{"wait" + job + "--attempts 9 --try", failed, 0, exit.NotAcquired, "the next try is due in 2s"},
			{"wait" + job + "--wait 1s -E 0", failed, 0, 0, ""},
			{"wait" + job + "--rerun", failed, 1, 3, "--retry-after"},
			{"try" + job + "--attempts 3 --try", failed, 1, 3, ""},
			{"json" + job + "--attempts 2 --json", failed, 2, 3, `"event":"retry"`},
			{"slow" + job + "--attempts 2", command.Result{TimedOut: true}, 2, exit.TimedOut, "--max-time"},
			{"told" + job + "--attempts 2", command.Result{Code: 3, Told: true}, 1, 3, ""},
			{"period --every 1h --retry-after 2h --attempts 2", failed, 1, 3, "its period ends"},
			{"x" + job, failed, 0, exit.Misused, "add --attempts or --wait"},
			{"x --once 1 --attempts 2 --retry-after 1s", failed, 0, exit.Misused, "does not work with --once"},
			{"x --wait 1m --retry-after 1s", failed, 0, exit.Misused, "--schedule or --every is missing"},
			{"x --every day --wait 1m --retry-after 0s", failed, 0, exit.Misused, "such as 2m"},
		} {
			runs := 0
			code, text := playStart(t.Context(), t, c.Client("a"), kind, s.line, func() command.Result { runs++; return s.result })
			if code != s.code || runs != s.runs || !strings.Contains(text, s.text) || (text == "") != (s.text == "") {
				t.Errorf("%s: exit code %d after %d runs, %q", s.line, code, runs, text)
			}
		}
	})
}

func TestEventsBetweenTries(t *testing.T) {
	t.Parallel()
	by := conch.Request{By: "root", Reason: "test"}
	for _, s := range []struct {
		name, flags string
		event       func(*conchtest.Cluster) error
		code        int
		text        string
	}{
		{"restart", "", func(c *conchtest.Cluster) error {
			c.Crash("a")
			<-time.After(20 * time.Second)
			c.Restart("a")
			return nil
		}, 0, ""},
		{"locks are free", "--and w --and y", func(c *conchtest.Cluster) error {
			p := c.Peer("a")
			all, err := conch.TryLockAll(context.Background(), p.Mutex("w"), p.Mutex("x"), p.Mutex("y"))
			if err != nil {
				return err
			}
			return all.Unlock()
		}, 0, ""},
		{"pause", "", func(c *conchtest.Cluster) error {
			_, err := c.Peer("a").PauseJob(context.Background(), "x", 0, 0, by)
			return err
		}, 3, "paused"},
		{"forget", "", func(c *conchtest.Cluster) error {
			_, err := c.Peer("a").Forget(context.Background(), "x", 0, "", by)
			return err
		}, 3, "removed from the job's record"},
		{"bad disk", "", func(c *conchtest.Cluster) error {
			env.Open(c).SetFull("a", true)
			return nil
		}, 3, "cannot record the start"},
	} {
		synctest.Test(t, func(t *testing.T) {
			c, next := conchtest.New(t, 1), 3
			c.Settle()
			time.AfterFunc(5*time.Second, func() {
				if err := s.event(c); err != nil {
					t.Errorf("%s: %v", s.name, err)
				}
			})
			code, text := playStart(t.Context(), t, c.Client("a"), holdkind.Plain, "x --every day --attempts 3 --retry-after 10s "+s.flags, func() (r command.Result) {
				r.Code, next = next, 0
				return r
			})
			if code != s.code || !strings.Contains(text, s.text) || (text == "") != (s.text == "") {
				t.Errorf("%s: exit code %d, %q", s.name, code, text)
			}
		})
	}
}

func TestSignalEndsPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
		defer cancel()
		from, began := conchtest.New(t, 1).Client("a"), time.Now()
		code, text := playStart(ctx, t, from, holdkind.Plain, "x --every day --attempts 3 --retry-after 1h", func() command.Result { return command.Result{Code: 3} })
		if code != 130 || !strings.Contains(text, "interrupted in the pause") || time.Since(began) > time.Minute {
			t.Errorf("exit code %d after %v, %q", code, time.Since(began), text)
		}
	})
}
