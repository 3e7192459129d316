package lock

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/sys/command"
)

// With the default flags, a script has a letter for each check: it passes (.), fails (f), hangs (h) or
// cannot run (?). During a check, the command may be reloaded (R if the check passes, r if it fails) or told
// to stop (s), and the checker may die (k).
func TestHealthMonitor(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, script string
		ended        time.Duration // zero: never
		warnings     int
	}{
		{"three failures", ".fff", 2 * time.Minute, 0},
		{"a deadlock", ".hhh", 210 * time.Second, 0},
		{"two failures at a time", ".ff.hh.fh.", 0, 0},
		{"a slow start", "fffffffffff.", 0, 0},
		{"a start that never ends", "ffffffffffff", 6 * time.Minute, 0},
		{"a slow reload", ".rfffffffff.", 0, 0},
		{"a reload during a check that passes", ".Rfffffffff.", 0, 0},
		{"a reload that closes the port late", ".R..fffffff.", 0, 0},
		{"failures after a reload", ".r.........fff", 7 * time.Minute, 0},
		{"reloads of a command that hangs", ".rrrrrrrrrrrrr", 7 * time.Minute, 0},
		{"a short stop", ".s?f", 0, 0},
		{"a long stop", ".ffsffff", 0, 1},
		{"a missing program", ".ff????f.?", 0, 2},
		{"a dead checker", ".ffkfff", 0, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			stopping, warnings, script := false, 0, strings.NewReader(c.script)
			m := monitor{reloaded: new(atomic.Bool), stopping: func() bool { return stopping }, warn: func(string) { warnings++ }}
			m.add(new(cobra.Command))
			m.run = func(_ context.Context, check command.Check) (r command.CheckResult, err error) {
				letter, _ := script.ReadByte()
				switch letter {
				case 0:
					cancel()
				case 'f', 'r', 's':
					r.Code = 1
				case 'h':
					<-time.After(check.Timeout)
					r.TimedOut = true
				case '?':
					r.Unknown = "curl was not found"
				case 'k':
					err = errors.New("killed")
				}
				stopping = stopping || letter == 's'
				m.reloaded.Store(letter == 'r' || letter == 'R')
				return r, err
			}
			var ended time.Duration
			if began := time.Now(); m.await(ctx) != "" {
				ended = time.Since(began)
			}
			if ended != c.ended || warnings != c.warnings {
				t.Errorf("%s: ended after %s with %d warnings, want %s and %d", c.name, ended, warnings, c.ended, c.warnings)
			}
		})
	}
}

func TestHealthFlags(t *testing.T) {
	for _, c := range []struct{ flags, want string }{
		{"--health-cmd=", "needs a command"},
		{"--health-cmd --shell", "has taken --shell"},
		{"--health-cmd -f", "needs a command"},
		{"--health-cmd curl localhost", "whole check in quotes"},
		{"--health-interval 5s", "need a check"},
		{"--health-start-period 5s", "need a check"},
		{"--health-cmd true --health-interval 0s", "at least 1s"},
		{"--health-cmd true --health-start-period -1s", "is negative"},
	} {
		code, _, said := runConch(t, strings.Fields("lead x "+c.flags+" -- true")...)
		if code != exit.Misused || !strings.Contains(said, c.want) {
			t.Errorf("%s: exit %d, want %q in: %s", c.flags, code, c.want, said)
		}
	}
}
