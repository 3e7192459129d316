//go:build unix

package ask

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/rpc/local"
	"github.com/conchlock/conch/internal/testkit/certstest"
)

// A program on another machine does what the rules allow to its certificate. Rules that change
// meanwhile end no hold, and the audit log has who did what.
func TestRules(t *testing.T) {
	t.Parallel()
	authority := certstest.New(t, t.TempDir())
	job := authority.Program(t, "job")
	addrs, err := loopback.Free(1)
	if err != nil {
		t.Fatal(err)
	}
	rules := filepath.Join(authority.Dir, "rules.toml")
	change := func(who, locks string) {
		t.Helper()
		me := fmt.Sprintf("[[rule]]\nwho = \"user:%d\"\nlocks = \"*\"\nmay = \"end\"\n\n", os.Getuid())
		if err := os.WriteFile(rules, fmt.Appendf(nil, "%s[[rule]]\nwho = %q\nlocks = %q\nmay = \"take\"\n", me, who, locks), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	change("program:job", "x")
	_, socket := conchtest.Alone(t, "--tls-cert", authority.Peer(t, "a"), "--serve", addrs[0], "--rules", rules)
	from := func(words ...string) (code int, said string) {
		t.Helper()
		code, out, err := runConch(t, append(words, "--addr", addrs[0], "--tls-cert", job)...)
		return code, out + err
	}

	holds := conchtest.Start(t, addrs[0], "lock", "x", "--tls-cert", job, "--", "sleep", "1000")
	seen := func(what string) func() bool {
		return func() bool {
			_, out, _ := runConch(t, "why", "x", "--addr", socket)
			return strings.Contains(out, what)
		}
	}
	conchtest.Wait(t, "the job to hold the lock", seen(", through peer a"))
	if r := conchtest.Start(t, addrs[0], "lock", "y", "--tls-cert", job, "--", "true"); r.Wait() != exit.Denied {
		t.Errorf("another lock: %s", r.Err.String())
	}
	if code, said := from("unlock", "x", "--force", "--reason", "mine"); code != exit.Denied || !strings.Contains(said, "the rules of this peer do not let program:job end a hold of lock \"x\"") {
		t.Errorf("exit %d, %s", code, said)
	}

	change("program:other", "x")
	conchtest.Wait(t, "the new rules", func() bool { code, _ := from("status"); return code == exit.Denied })
	if !seen(", through peer a")() {
		t.Error("the new rules have ended a hold")
	}
	if code, out, err := runConch(t, "unlock", "x", "--force", "--reason", "it hangs", "--addr", socket); code != exit.OK {
		t.Errorf("exit %d, %s%s", code, out, err)
	}
	if code := holds.Wait(); code != exit.Lost {
		t.Errorf("the job: exit %d, %s", code, holds.Err.String())
	}
	text, err := os.ReadFile(filepath.Join(filepath.Dir(strings.TrimPrefix(socket, local.UnixPrefix)), "audit.log"))
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`"event":"refused","identity":"program:job","action":"end","lock":"x"`, `"event":"end done","lock":"x"`, `"identity":"user:`} {
		if !strings.Contains(string(text), want) {
			t.Errorf("the audit log has no %s:\n%s", want, text)
		}
	}
}
