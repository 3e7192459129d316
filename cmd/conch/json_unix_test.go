//go:build unix

package main

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
)

// Every command has --json, except those that only list their subcommands.
func TestEveryCommandHasJSON(t *testing.T) {
	t.Parallel()
	walk(rootCommand(), func(cmd *cobra.Command) {
		if group := cmd.HasSubCommands() && !cmd.HasAvailableLocalFlags(); !group && cmd.HasParent() && cmd.Flag("json") == nil {
			t.Errorf("%s has no --json: see exit.AddJSON", cmd.CommandPath())
		}
	})
}

// The lines run in this order, in one directory and at one peer.
func TestJSONResults(t *testing.T) {
	t.Parallel()
	dir, vars := flagFixture(t)
	if err := os.WriteFile(filepath.Join(dir, "wrong.toml"), []byte("namme = 'a'\nttl = '1ms'\n[peers]\na = '127.0.0.1:1'\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if code, _, stderr := runIn(t, dir, vars["STAGING"], "lock job --once first"); code != exit.OK {
		t.Fatal(stderr)
	}
	for _, c := range []struct {
		line string
		code int
		want string // The output contains this.
	}{
		{"config check a.toml", exit.OK, `{"file":"a.toml","correct":true,"errors":[],"peer":"a","cluster":"conch"}`},
		{"config check wrong.toml --name a", exit.Misused, `"correct":false,"errors":["wrong.toml: namme: there is no such key; did you mean name?","wrong.toml: ttl`},
		{"config print", exit.OK, `{"name":"ttl","type":"duration","default":"\"5s\"","meaning":"how long`},
		{"tls init --dir next", exit.OK, `{"file":"next/ca.pem","key":"next/ca-key.pem","until":"`},
		{"tls issue billing --program", exit.OK, `{"file":"billing.pem","key":"billing-key.pem","kind":"program","name":"billing","until":"`},
		{"keyring init keys", exit.OK, `{"file":"keys"}`},
		{"keyring rotate keys", exit.OK, `"step":1`},
		{"keyring rotate keys", exit.OK, `"step":2`},
		{"keyring rotate keys", exit.OK, `"step":3`},
		{"note get n", exit.False, `{"base64":"","lock":"n","note":""}`},
		{"note set n \xff", exit.OK, `{"base64":"/w==","lock":"n"}`},
		{`note set n "é"`, exit.OK, `"note":"\"é\""`},
		{"note get n", exit.OK, `"note":"\"é\""`},
		{"backup saved", exit.OK, `{"file":"saved","locks":2}`},
		{"note rm n", exit.OK, `"note":""`},
		{"jobs pause job", exit.OK, `{"known":true,"lock":"job"}`},
		{"jobs resume job", exit.OK, `{"lock":"job"}`},
		{"jobs forget job first", exit.OK, `{"key":"first","lock":"job"}`},
		{"ui --no-browser", exit.OK, `{"url":"http://127.0.0.1:`},
		{"play --no-browser", exit.OK, `{"url":"http://127.0.0.1:`},
		{"play --no-browser --addr unix:$STAGING/conch.sock", exit.OK, `#live/"}`},
		{"peer --config a.toml", exit.OK, `"event":"listening","peer":"a","addr":"` + vars["FREE"]},
		{"manual pages", exit.OK, `{"dir":"pages"}`},
	} {
		line := os.Expand(c.line, func(name string) string { return vars[name] }) + " --json"
		code, stdout, stderr := runIn(t, dir, vars["STAGING"], line)
		if code != c.code || !json.Valid([]byte(stdout)) || !strings.Contains(stdout, c.want) {
			t.Errorf("conch %s: exit %d, want %d and %s:\n%s%s", line, code, c.code, c.want, stdout, stderr)
		}
	}
}

// eventsIn returns the kind and the other steady fields of each line, which must be an event.
func eventsIn(t *testing.T, text string) (events []string) {
	t.Helper()
	for line := range strings.Lines(text) {
		var e struct {
			Time                 time.Time
			Event, Lock, Key, By string
			Token                uint64
			Code                 *int
		}
		if err := json.Unmarshal([]byte(line), &e); err != nil || e.Time.IsZero() {
			t.Fatalf("%q is no event: %v", line, err)
		}
		words := []string{e.Event, e.Lock, e.Key, e.By}
		if e.Token != 0 {
			words = append(words, "token")
		}
		if e.Code != nil {
			words = append(words, fmt.Sprint(*e.Code))
		}
		events = append(events, strings.Join(strings.Fields(strings.Join(words, " ")), " "))
	}
	return events
}

// The command keeps stdout, and stderr has nothing but events.
func TestJSONEventsOfLock(t *testing.T) {
	t.Parallel()
	_, addr := conchtest.Alone(t)
	inner := fmt.Sprintf("%q", os.Args[0])
	for _, c := range []struct{ flags, script, want string }{
		{"x --and y", "exit 3", "acquired x token|acquired y token|ended x token 3|exit 3"},
		{"x --once k", "true", "acquired x k token|ended x k token 0|exit 0"},
		{"x --once k", "true", "done x k|exit 0"},
		{"x --code-done 9", "true", "warning|acquired x token|ended x token 0|exit 0"},
		// A process in the background might outlast the command, and cause a warning.
		{"x --on-ask TERM", "exec >/dev/null 2>&1; trap 'exit 143' TERM; " + inner + " ask x --by me --addr " + addr + "; while :; do sleep 0.1; done", "acquired x token|asked x me token|ended x token 143|exit 143"},
		{"x", inner + " unlock x --force --reason r --addr " + addr + " >/dev/null 2>&1 & exec sleep 1000", "acquired x token|lost x token|ended x token 143|exit 74"},
		{"x --take 2", "true", "exit 64"},
	} {
		args := append(strings.Fields("lock --json --addr "+addr+" "+c.flags), "--", "sh", "-c", c.script)
		stdout, stderr := runProcess(t, "", args...)
		if got := strings.Join(eventsIn(t, stderr), "|"); got != c.want || stdout != "" {
			t.Errorf("%s: got %s, want %s:\n%s%s", c.flags, got, c.want, stdout, stderr)
		}
	}
	_, stderr := runProcess(t, "", "lead", "z", "--json", "--addr", addr, "--", "sh", "-c", "kill $PPID; exec sleep 1000")
	if got, want := eventsIn(t, stderr), []string{"acquired z token", "ended z token 143", "exit 143"}; !slices.Equal(got, want) {
		t.Errorf("conch lead: got %q, want %q", got, want)
	}
}

func TestJSONEventsOfPeer(t *testing.T) {
	t.Parallel()
	dir, _ := flagFixture(t)
	stdout, stderr := runProcess(t, "why x\nnonsense\nquit\n", "peer", "--json", "--config", filepath.Join(dir, "a.toml"), "--socket", "none")
	if got, want := eventsIn(t, stdout), []string{"listening", "why x", "message"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := eventsIn(t, stderr); !slices.Contains(got, "exit 0") {
		t.Errorf("the log does not say how the peer has ended:\n%s", stderr)
	}
}

// runProcess runs conch as a process until it ends, with whichever exit code.
func runProcess(t *testing.T, stdin string, args ...string) (stdout, stderr string) {
	t.Helper()
	var out, errOut strings.Builder
	cmd := exec.CommandContext(t.Context(), os.Args[0], args...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), &out, &errOut
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return out.String(), errOut.String()
}
