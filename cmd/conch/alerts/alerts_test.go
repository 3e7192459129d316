package alerts

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/ask"
	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/lock"
	"github.com/conchlock/conch/cmd/conch/peer"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

func TestMain(m *testing.M) {
	conchtest.Main(m, func() {
		lock.KeepJob(os.Args[1:])
		switch os.Args[1] { // These stand for programs that not every system has.
		case "cat":
			_, _ = os.Stdout.ReadFrom(os.Stdin)
		case "hang":
			<-time.After(hour)
		case "send-to-hang": // The text is larger than a pipe's buffer.
			fmt.Println(send(context.Background(), self("hang"), strings.Repeat("x", 1<<20), nil, time.Second))
		default:
			exit.Main(program())
		}
		os.Exit(exit.OK)
	})
}

func program() *cobra.Command {
	root := &cobra.Command{Use: "conch"}
	root.AddCommand(Command(), ask.Jobs(), lock.Lock(), lock.Lead(), peer.Command())
	return root
}

// self returns a line for the shell that starts the test binary.
func self(arg string) string { return `"` + os.Args[0] + `" ` + arg }

func TestCommand(t *testing.T) {
	longtest.Skip(t)
	server, addr := conchtest.Alone(t)
	run := func(code int, args ...string) *child.Process {
		t.Helper()
		p := conchtest.Start(t, addr, args...)
		p.Exits(code)
		return p
	}
	alerts := func(code int, want string, flags ...string) {
		t.Helper()
		wantText(t, fmt.Sprint(flags), run(code, append([]string{"alerts", "--for", "0s"}, flags...)...).Printed(), want)
	}
	run(exit.OK, "lock", "report-logs", "--once", "1", "-c", "exit 0")
	run(exit.OK, "jobs", "report", "--check")
	run(exit.OK, "jobs", "--check", "--expect", "report-logs")
	wantText(t, "jobs", run(exit.False, "jobs", "--check", "--expect", "report").Err.String(), "conch: report has never started.*")
	alerts(exit.OK, "NEW: report has never started.*"+seen+"*", "-c", self("cat"), "--expect", "report")

	run(3, "lock", "report", "--once", "1", "-c", "exit 3")
	const failure = "NEW: report failed .*exit code 3.*" + seen + "*"
	alerts(exit.False, "conch: .*exit code 7.*not sent:\n"+failure, "-c", "exit 7")
	alerts(exit.OK, "", "report-", "-c", self("cat"))
	alerts(exit.OK, failure, "-c", self("cat"))
	alerts(exit.OK, "", "-c", self("cat"))

	var result struct{ Sent []string }
	out := run(exit.OK, "alerts", "--for", "0s", "--json", "-c", self("cat again")).Out.String()
	if err := json.Unmarshal([]byte(out), &result); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	wantText(t, "--json", strings.Join(result.Sent, ""), failure)

	server.Kill()
	alerts(exit.OK, "NEW: .* cannot use the cluster.*", "-c", self("cat"))
	alerts(exit.OK, "", "-c", self("cat"))
	alerts(exit.Misused, "NEW: .* cannot use the cluster.*vanished(?s:.*)", "-c", self("cat"), "--credential-file", "vanished")
}

func TestCrashingServiceIsReported(t *testing.T) {
	longtest.Skip(t)
	_, addr := conchtest.Alone(t)
	for name, c := range map[string]struct{ line, cause string }{"crash": {"exit 3", "exit code 3"}, "daemon": {"exit 0", "foreground"}} {
		conchtest.Start(t, addr, "lead", name, "-c", c.line).Await(c.cause)
		conchtest.Wait(t, "the message about "+name, func() bool {
			p := conchtest.Start(t, addr, "alerts", "--for", "0s", "-c", self("cat"))
			p.Exits(exit.OK)
			return strings.Contains(p.Printed(), name+" keep failing") && strings.Contains(p.Printed(), c.cause)
		})
	}
	conchtest.Start(t, addr, "jobs", "--check").Exits(exit.OK)
}

func TestHangingCommandIsEnded(t *testing.T) {
	longtest.Skip(t)
	p := child.Start(t, child.Self("send-to-hang"))
	p.Expect("it has taken more than 1s")
	p.Exits(exit.OK)
}

func TestBadUsage(t *testing.T) {
	for line, want := range map[string]string{
		"":                                 "say how to send",
		"-c mail ops dev":                  "in quotes",
		"-c x --for -1s":                   "negative",
		"-c x --expect=":                   "--expect",
		"-c x shop/ --expect backup":       "whole name",
		"-c x " + strings.Repeat("p", 195): "shorter prefix",
	} {
		conchtest.Refuses(t, program(), "alerts "+line, exit.Misused, want)
	}
}

func TestWhoSharesALock(t *testing.T) {
	ours, err := lockName("", "ops@web1", "./notify")
	if err != nil {
		t.Fatal(err)
	}
	for args, shared := range map[[3]string]bool{
		{"", "ops@web2", "./notify"}:      true,
		{"", `WEB2\ops@web2`, "./notify"}: true,
		{"", "dev@web1", "./notify"}:      false,
		{"", "ops@corp@web1", "./notify"}: false,
		{"", "ops@web1", "cat"}:           false,
		{"shop/", "ops@web1", "./notify"}: false,
	} {
		if name, err := lockName(args[0], args[1], args[2]); err != nil || (name == ours) != shared {
			t.Errorf("%q has the lock %q (%v), and ours is %q", args, name, err, ours)
		}
	}
}

func TestMarkerWithoutHome(t *testing.T) {
	dir := t.TempDir()
	for name, value := range map[string]string{"HOME": "nonexistent", "USERPROFILE": "nonexistent", "TMPDIR": "", "TMP": ""} {
		t.Setenv(name, filepath.Join(dir, value))
	}
	m := newMarker("id")
	if err := m.create(outage{sent: at(0)}); err != nil || !m.read().sent.Equal(at(0)) {
		t.Fatalf("the marker has the time %v: %v", m.read().sent, err)
	}
	if runtime.GOOS != "windows" && os.Geteuid() == 0 {
		if err := os.Chown(m[1], 1, 1); err == nil && !m.read().sent.IsZero() {
			t.Error("another user's file counts")
		}
	}
}
