//go:build unix

package main

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/sys/label"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/system"
)

var (
	// consoles finds the consoles of a page, and the hidden commands that set the scene for them.
	consoles = regexp.MustCompile("(?s)<!-- run( grpcurl)? -->\n```console\n(.*?)```\n|<!-- hidden\n(.*?)-->\n")
	// varying is what is new in each run: names of sessions, tokens, times, how long
	// something has lasted or will, and with it the width of columns.
	varying = regexp.MustCompile(`"session": ?"[A-Z2-7-]{26,}\.[^"]+"|"token": ?"[0-9]+"|"length": ?"[0-9.]+s"|"(?:at|since|deadline|time)": ?"[^"]+"|\b[0-9]{16}\b|\b(?:on )?(?:[A-Z][a-z]{2} [0-9, ]+)?(?:at )?[0-9]{2}:[0-9]{2}(?: [A-Z]{3,5}| [+-][0-9]+)?\b|\b[0-9-]{10} [0-9:]{8} \S+|\b[0-9-]{10}T[0-9:]{8}Z|\b(?:[0-9]+m)?[0-9.]+m?s\b`)
	columns = regexp.MustCompile(`  +`)
	// thisMachine finds the machine of a holder, which the manual calls web1.
	thisMachine = regexp.MustCompile(` on ` + regexp.QuoteMeta(label.Host()) + `([, \n])`)
)

func masked(text string) string {
	text = varying.ReplaceAllStringFunc(text, func(s string) string { return s[:strings.LastIndex(strings.TrimSuffix(s, `"`), `"`)+1] })
	return columns.ReplaceAllString(text, "  ")
}

// runConsole runs the commands of a console, in one shell with those before, and
// returns them with what they print.
func runConsole(shell func(string) string, text string) string {
	var out strings.Builder
	for line := range strings.Lines(text) {
		if command, ok := strings.CutPrefix(line, "$ "); ok {
			out.WriteString(line + thisMachine.ReplaceAllString(steady(shell(command)), " on web1$1"))
		}
	}
	return out.String()
}

// runHidden runs lines that the reader does not see. Each has to succeed.
func runHidden(t *testing.T, shell func(string) string, lines string) {
	t.Helper()
	for line := range strings.Lines(lines) {
		if said := shell(line + "echo exit code $?"); !strings.HasSuffix(said, "exit code 0\n") {
			t.Fatalf("$ %s%s", line, said)
		}
	}
}

// steady takes out what differs from build to build: protobuf does not want its JSON
// and its errors to be compared, and puts blanks where it likes.
func steady(printed string) string {
	var out strings.Builder
	for line := range strings.Lines(strings.ReplaceAll(printed, "\u00a0", " ")) {
		var compact bytes.Buffer
		if strings.HasPrefix(line, "{") && json.Compact(&compact, []byte(line)) == nil {
			line = strings.TrimSuffix(compact.String(), "\n") + "\n"
		}
		out.WriteString(line)
	}
	return out.String()
}

// newShell starts a shell, and returns what runs one command in it.
func newShell(t *testing.T, env ...string) func(command string) string {
	t.Helper()
	const mark = "-- that was all --"
	cmd := exec.Command("sh")
	cmd.Env = append(os.Environ(), env...)
	in, err := cmd.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	pipe, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { in.Close(); cmd.Wait() })
	out := bufio.NewReader(pipe)
	return func(command string) string {
		fmt.Fprintf(in, "%s\necho '%s'\n", command, mark)
		var printed strings.Builder
		for {
			line, err := out.ReadString('\n')
			if err != nil {
				t.Fatalf("%s: the shell ends: %v", command, err)
			}
			if line == mark+"\n" {
				return printed.String()
			}
			printed.WriteString(line)
		}
	}
}

// The calls with curl in docs/service.md and in testdata print what these pages say.
func TestChaptersService(t *testing.T) {
	if !*rewrite {
		longtest.Skip(t)
	}
	t.Parallel()
	if _, err := exec.LookPath("curl"); err != nil {
		t.Skip("there is no curl to try the calls with")
	}
	dir := system.ShortDir(t)
	socket := filepath.Join(dir, "conch.sock")
	conchtest.Start(t, "unix:"+socket, "init", "--local", "--dir", dir)
	conchtest.Wait(t, "the peer", func() bool { return conchtest.Start(t, "unix:"+socket, "status").Wait() == exit.OK })
	shell := newShell(t, "SOCKET="+socket)
	keepConsoles(t, "../../docs/service.md", 1, shell)
	for page, least := range map[string]int{"testdata/session.md": 3, "testdata/service.md": 7} {
		_, addr := conchtest.Alone(t)
		keepConsoles(t, page, least, newShell(t, "SOCKET="+strings.TrimPrefix(addr, "unix:")))
	}
}

// keepConsoles runs the consoles of a page, and wants what they print to be there.
// Those with grpcurl need it in PATH, as .ci/run has it: to compile it here would take
// most of the time of all tests.
func keepConsoles(t *testing.T, page string, least int, shell func(string) string) {
	t.Helper()
	text, err := os.ReadFile(page)
	if err != nil {
		t.Fatal(err)
	}
	_, missing := exec.LookPath("grpcurl")
	blocks := 0
	got := consoles.ReplaceAllStringFunc(string(text), func(block string) string {
		parts := consoles.FindStringSubmatch(block)
		if parts[3] != "" {
			runHidden(t, shell, parts[3])
			return block
		}
		blocks++
		if parts[1] != "" && missing != nil {
			t.Logf("%s: calls with grpcurl are not tried: %v", page, missing)
			return block
		}
		printed := runConsole(shell, parts[2])
		if masked(printed) == masked(parts[2]) {
			return block
		}
		return strings.Replace(block, parts[2], printed, 1)
	})
	if blocks < least {
		t.Errorf("%s has %d consoles", page, blocks)
	}
	keep(t, page, got)
}

// Commands in docs/repair/jobs-and-locks.md, too.
func TestChaptersSeeing(t *testing.T) {
	if !*rewrite {
		longtest.Skip(t)
	}
	t.Parallel()
	dir := system.ShortDir(t)
	addr := "unix:" + filepath.Join(dir, "conch.sock")
	conchtest.Start(t, addr, "init", "--local", "--name", "web1", "--dir", dir)
	conchtest.Wait(t, "the peer", func() bool { return conchtest.Start(t, addr, "status").Wait() == exit.OK })
	keepConsoles(t, "../../docs/repair/jobs-and-locks.md", 3, shellWithConch(t, "CONCH_ADDR="+addr))
}

// And in docs/jobs.md, docs/schedulers.md and docs/leaders.md.
func TestChaptersJobs(t *testing.T) {
	if !*rewrite {
		longtest.Skip(t)
	}
	t.Parallel()
	shell := shellAtB(t)
	shell("cd ../..")
	keepConsoles(t, "../../docs/jobs.md", 2, shell)
	keepConsoles(t, "../../docs/schedulers.md", 2, shell)
	keepConsoles(t, "../../docs/leaders.md", 1, shell)
}

// And in docs/lock.md and docs/reference.md.
func TestChaptersSharing(t *testing.T) {
	if !*rewrite {
		longtest.Skip(t)
	}
	t.Parallel()
	shell := shellAtB(t)
	keepConsoles(t, "../../docs/lock.md", 1, shell)
	keepConsoles(t, "../../docs/reference.md", 1, shell)
}

// shellAtB starts three peers, and a shell on the machine of b; $A is the socket of a.
func shellAtB(t *testing.T) func(command string) string {
	t.Helper()
	c := conchtest.Three(t, "file", time.Minute) // so long a busy machine may take to renew a lease
	conchtest.Wait(t, "locks to be had", func() bool {
		code, _, _ := runConch(t, "status", "--addr", c.Peers[0].Addr())
		return code == exit.OK
	})
	return shellWithConch(t, "CONCH_ADDR="+c.Peers[1].Addr(), "A="+c.Peers[0].Addr())
}

// shellWithConch is newShell with the command conch in PATH.
func shellWithConch(t *testing.T, env ...string) func(command string) string {
	t.Helper()
	dir := t.TempDir()
	script := fmt.Sprintf("#!/bin/sh\nexec %s \"$@\"\n", os.Args[0])
	if err := os.WriteFile(filepath.Join(dir, "conch"), []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	return newShell(t, append(env, "PATH="+dir+":"+os.Getenv("PATH"))...)
}
