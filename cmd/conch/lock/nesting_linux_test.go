package lock

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/holdkind"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// How long a nested request waits. Wrapped is limited, but in Python by asyncio.wait_for.
const endless, limited, wrapped, try = "endless", "limited", "wrapped", "try"

// What a nested request prints.
const (
	granted  = "granted"
	taken    = "taken" // The command has -E 0, so it prints nothing instead.
	timedOut = "timed out"
	itself   = "would wait for itself"
	ownJob   = "held by the job that has started"
)

// How the outer command starts a nested request. The test answers read when one more request waits for the lock.
const (
	direct       = `exec "$@"`
	script       = `"$@"; exit $?`
	orphaned     = `("$@" &)`
	ownSession   = `setsid -w "$@"`
	inBackground = `"$@" & read line`
	service      = `setsid "$@" & read line`
	bareService  = `CONCH_HELD_FOR= setsid "$@" & read line` // whose environment was cut short
	behindWriter = `env -u CONCH_HELD_BY "$0" lock $CONCH_LOCK -- true & w=$!; read line; "$@" & read line; kill $w`
)

// nestedCase is a request inside a hold of the same lock.
type nestedCase struct {
	flags, start string // of the conch lock that has the outer hold
	own          string // Without a conch lock, the program has this hold itself.
	wait         string
	share        string // a plain hold unless "same" as the outer kind, "reader" or "reserve"
	want         string
	// except has the results that differ in one language, because a release has promised them.
	except map[string]string
}

func nestedCases(kind holdkind.Kind) []nestedCase {
	commandFails := map[string]string{"command": itself}
	saysWhy := commandFails
	if kind == holdkind.Plain {
		saysWhy = nil
	}
	cases := []nestedCase{
		{start: direct, wait: endless, want: itself},
		{start: script, wait: endless, share: "same", want: itself},
		{start: orphaned, wait: endless, share: "reader", want: itself},
		{start: ownSession, wait: endless, share: "reserve", want: itself},
		{start: script, wait: limited, want: timedOut, except: commandFails},
		{start: script, wait: wrapped, want: timedOut, except: commandFails},
		{start: script, wait: try, want: taken, except: saysWhy},
		{start: script, wait: try, share: "same", want: taken, except: saysWhy},

		{flags: "--once k", start: ownSession, wait: endless, want: ownJob},
		{flags: "--once k", start: script, wait: limited, share: "same", want: ownJob},
		{flags: "--once k", start: script, wait: try, want: ownJob},

		{flags: "--command-only", start: direct, wait: endless, want: itself},
		{flags: "--command-only", start: service, wait: endless, want: granted},
		{flags: "--command-only", start: inBackground, wait: endless, want: granted, except: commandFails},
		{flags: "--command-only", start: bareService, wait: endless, want: granted, except: commandFails},
		{flags: "--command-only --once k --rerun", start: service, wait: endless, share: "same", want: granted},
		{flags: "--command-only --once k", start: script, wait: endless, want: ownJob},
		{flags: "--command-only --once k", start: ownSession, wait: try, want: ownJob},

		{own: "hold", wait: endless, share: "same", want: itself},
		{own: "hold", wait: endless, share: "reserve", want: itself},
		{own: "hold", wait: limited, want: timedOut, except: map[string]string{"go": itself}},
		{own: "hold", wait: try, want: taken},
		{own: "job", wait: limited, share: "reader", want: itself},
		{own: "job", wait: try, want: itself},
	}
	if kind == holdkind.Plain {
		cases = append(cases, []nestedCase{
			{flags: "--shared", start: script, wait: endless, share: "reader", want: granted},
			{flags: "--shared", start: script, wait: endless, want: itself},
			{flags: "--shared", start: behindWriter, wait: endless, share: "reader", want: granted, except: commandFails},
			{own: "downgraded job", wait: endless, share: "reader", want: granted},
			{own: "downgraded job", wait: try, share: "reader", want: itself},
			{own: "downgraded job", wait: endless, want: itself},
		}...)
	}
	return cases
}

// program returns the command line that makes the nested request.
func (c nestedCase) program(language, lock string, kind holdkind.Kind) []string {
	args := []string{lock, string(kind), c.own, c.wait, c.share}
	switch {
	case language == "go":
		return append([]string{os.Args[0], "nested"}, args...)
	case language == "python":
		return append([]string{"python3", "-B", "testdata/nested.py"}, args...)
	case c.share == "reserve":
		return []string{os.Args[0], "acquire", lock, "--for", "1m"}
	}
	flags := map[string][]string{limited: {"--wait", "1h"}, try: {"--try"}, "same": kind.Flags(), "reader": {"--shared"}}
	return slices.Concat([]string{os.Args[0], "lock", lock, "-E", "0"}, flags[c.wait], flags[c.share], []string{"--", "echo", granted})
}

// A request inside a hold of the same lock follows one rule in the command, Go and Python.
func TestNesting(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	conchtest.EachKind(t, func(t *testing.T, at conchtest.Peer) {
		for _, language := range []string{"command", "go", "python"} {
			for i, c := range nestedCases(at.Kind) {
				if c.own != "" && language == "command" {
					continue
				}
				t.Run(fmt.Sprint(language, "/", i), func(t *testing.T) {
					if _, err := exec.LookPath("python3"); err != nil && language == "python" {
						t.Skip("there is no python3")
					}
					t.Parallel()
					c.run(t, at, language, fmt.Sprint(language, i))
				})
			}
		}
	})
}

func (c nestedCase) run(t *testing.T, at conchtest.Peer, language, lock string) {
	want := cmp.Or(c.except[language], c.want)
	line, outer := c.program(language, lock, at.Kind), at.Args(strings.Fields(lock+" --max-time 1m "+c.flags)...)
	if c.own == "" {
		line = slices.Concat([]string{os.Args[0], "lock"}, outer, []string{"--", "sh", "-c", c.start, os.Args[0]}, line)
	}
	p := child.Start(t, exec.Command(line[0], line[1:]...), "CONCH_ADDR="+at.Addr, "PYTHONPATH=../../../clients/python/src")
	reads := strings.Count(c.start, "read line")
	for i := range reads {
		if want == itself && i == reads-1 {
			p.Await(itself)
		}
		conchtest.Wait(t, "a lasting wait, or a refusal", func() bool {
			v, _ := at.Client.Look(t.Context(), lock) // After an error, the view has no waiter.
			waiters := v.Lock(lock).Waiters
			return len(waiters) > i && v.At.Sub(waiters[i].Since) > time.Second/2 || strings.Contains(p.Printed(), itself) || strings.Contains(p.Printed(), ownJob)
		})
		if c.share != "same" {
			at.Release(lock)
		}
		fmt.Fprintln(p.In)
	}
	code := exit.OK
	if language == "command" && (want == ownJob || c.share == "reserve") {
		code = exit.NotAcquired
	}
	if got := p.Wait(); got != code || !strings.Contains(cmp.Or(p.Printed(), taken), want) {
		t.Errorf("%+v: got exit %d and %q, want %d and %q", c, got, p.Printed(), code, want)
	}
}
