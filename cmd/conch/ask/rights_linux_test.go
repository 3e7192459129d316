package ask

import (
	"net/http"
	"os"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

func TestLimitedCredentials(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	f := startFounder(t)
	billing := f.write("billing", f.secret("invite", "--client", "billing", "--locks", "bill-*,report", "--rights", "take,ask"))
	child.Start(t, child.Self("lock", "bill-1", "--schedule", "0 3 * * *", "--credential-file", billing, "--", "true")).Exits(exit.OK)
	conchtest.Refuses(t, program(), "lock payroll --credential-file "+billing+" -- true", exit.Denied, "take, ask on bill-*, report")

	see := f.run("invite", "--client", "prometheus", "--rights", "see", "--pem")
	some := f.run("invite", "--client", "operator", "--rights", "end", "--locks", "bill-*", "--pem")
	for _, c := range []struct {
		path, pem string
		want      int
	}{
		{"/metrics", see, http.StatusOK},
		{"/debug/pprof/", see, http.StatusForbidden},
		{"/metrics", some, http.StatusForbidden},
		{"/ui/api/live", some, http.StatusForbidden},
		{"/debug/pprof/", some, http.StatusForbidden},
	} {
		if got := f.get("https", c.path, c.pem); got != c.want {
			t.Errorf("%s, with the right to see all locks %t: status %d", c.path, c.pem == see, got)
		}
	}
	f.secret("invite", "--client", "shop", "--locks", "shop/*")
	f.secret("invite", "--client", "web")
	if list := f.run("invite", "--list"); !strings.Contains(list, "take, ask on shop/*\n") || !strings.Contains(list, "take, ask on all locks\n") {
		t.Errorf("the list lacks the default rights: %s", list)
	}
	if list := f.run("invite", "--list"); !strings.Contains(list, "take, ask on bill-*, report\n") || !strings.Contains(list, "see on all locks\n") {
		t.Errorf("the list is %s", list)
	}
	f.awaitAudit(`"event":"refused","identity":"program:billing","action":"take","lock":"payroll"`)
}

// awaitAudit waits until the audit log has a text.
func (f *founder) awaitAudit(text string) {
	f.t.Helper()
	conchtest.Wait(f.t, "the audit log to have "+text, func() bool {
		log, _ := os.ReadFile(f.dir + "/state/audit.log")
		return strings.Contains(string(log), text)
	})
}

// An unset variable or a forgotten flag must not make a credential with more rights.
func TestInviteRefusesBadRights(t *testing.T) {
	t.Parallel()
	for line, want := range map[string]string{
		"--client x --rights=":                     "at least one right",
		"--client x --rights take --locks=":        "at least one lock",
		"--client x --rights tale":                 `did you mean "take"`,
		"--client x --rights voters --locks a":     "belong to all locks",
		"--client x --rights take --locks a1 a2":   "in quotes",
		"--rights see":                             "go with --client",
		"--reusable --rights take --locks billing": "go with --client",
	} {
		conchtest.Refuses(t, program(), "invite "+line, exit.Misused, want)
	}
}
