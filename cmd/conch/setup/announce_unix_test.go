//go:build unix

package setup

import (
	"testing"
	"time"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/access/invite"
	"github.com/conchlock/conch/internal/peer/join"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/system"
)

func TestInitSaysWhetherItChangedAnything(t *testing.T) {
	t.Parallel()
	line := []string{"init", "--dir", system.ShortDir(t), "--no-start", "--json"}
	says(t, exit.OK, `"changed":true`, append(line, "--local", "--site", "x")...)
	says(t, exit.OK, `"changed":false,"message"`, append(line, "--local", "--site", "x")...)
	says(t, exit.OK, `"changed":true,"message"`, append(line, "--local", "--site", "y")...)
	says(t, exit.False, `"changed":false`, line...)
}

func TestRepeatedJoinNamesTheFlagsThatItIgnores(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	dir := system.ShortDir(t)
	flags := []string{"--dir", dir, "--name", "a", "--listen", "127.0.0.1:0", "--site", "x", "--json"}
	child.Start(t, child.Self(append([]string{"init"}, flags...)...)).Await("listens on")
	info, err := join.Inspect(dir)
	if err != nil {
		t.Fatal(err)
	}
	line := append([]string{"join", invite.New([]string{info.Addr}, info.CA, false, time.Now()).Encode()}, flags...)
	says(t, exit.OK, `"changed":false,"message"`, line...)
	says(t, exit.OK, `"changed":false,"not_applied":["--advertise","--log-level","--no-vote"]`,
		append(line, "--advertise", "127.0.0.2", "--log-level", "off", "--no-vote")...)
}
