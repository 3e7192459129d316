package ask

import (
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/access/credential"
	"github.com/conchlock/conch/internal/access/rights"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/system"
)

func TestColleagueIsNotToldToStartACluster(t *testing.T) {
	t.Parallel()
	socket := "unix:" + system.ShortDir(t) + "/conch.sock"
	for _, line := range []string{"invite", "invite --list", "remove web3", "leave"} {
		cmd := child.Self(append(strings.Fields(line), "--addr", socket)...)
		p := child.Start(t, cmd, credential.FileEnv+"=credential")
		p.Exits(exit.NoPeer)

		said := p.Printed()
		suggestsAPeer := strings.Contains(said, "conch init") || strings.Contains(said, "conch peer")
		if suggestsAPeer || !strings.Contains(said, "run it on a member") {
			t.Errorf("conch %s says: %s", line, said)
		}
	}
}

func TestColleagueIsNotToldToForceALock(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	f := startFounder(t)
	mayEnd := f.write("end", f.secret("invite", "--client", "ops", "--rights", "ask,end"))
	mayNot := f.write("ask", f.secret("invite", "--client", "colleague", "--rights", "ask,take"))
	f.run("acquire", "staging", "--for", "10m", "--owner", "alice")
	child.Start(t, child.Self("lock", "report", "--addr", f.socket, "--every", "1h", "--", "sh", "-c", "echo inside; exec cat")).Await("inside")
	f.run("jobs", "pause", "report", "--no-wait")

	for _, line := range []string{"why staging", "ask staging", "why report", "jobs report", "jobs report --runs"} {
		for file, want := range map[string]string{mayEnd: "--force", mayNot: rights.AskOperator} {
			_, out, stderr := runConch(t, append(strings.Fields(line), "--credential-file", file)...)
			said := strings.Join(strings.Fields(out+stderr), " ")
			if !strings.Contains(said, want) || strings.Contains(said, "--force") != (file == mayEnd) {
				t.Errorf("conch %s with %s says: %s", line, file, said)
			}
		}
	}
}
