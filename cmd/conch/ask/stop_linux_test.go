package ask

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/child"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/view"
)

// The only voter cannot stop, but the command may say so only if that peer was named.
func TestCanStopNeedsOnePeer(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	f := startFounder(t)
	secret := f.secret("invite", "--client", "reboots")
	inEnv, inFile := "CONCH_CREDENTIAL="+secret, "--credential-file "+f.write("credential", secret)
	for _, c := range []struct {
		env, flags string
		named      bool
	}{
		{"CONCH_ADDR=" + f.socket, "", true},
		{inEnv, "--addr " + f.socket, true},
		{inEnv + " CONCH_ADDR=" + f.serve, "", true},
		{"", inFile + " --addr " + f.serve, true},
		{inEnv, "", false},
		{inEnv + " CONCH_ADDR=" + f.socket, "", false},
		{"CONCH_ADDR=" + f.serve, inFile, false},
		{inEnv, "--addr " + f.socket + "," + f.serve, false},
	} {
		code, want := exit.Unknown, "--addr"
		if c.named {
			code, want = exit.False, "cannot spare a"
		}
		p := child.Start(t, child.Self(strings.Fields("status --can-stop "+c.flags)...), strings.Fields(c.env)...)
		if p.Exits(code); !strings.Contains(p.Printed(), want) {
			t.Errorf("%+v: got %s, want %q", c, p.Printed(), want)
		}
	}
	p := child.Start(t, child.Self("status", "--can-stop", "--json"), inEnv)
	if p.Exits(exit.Unknown); !strings.Contains(p.Out.String(), "--addr") {
		t.Errorf("the reason in JSON names no fix: %s", p.Out.String())
	}
}

// The address that conch status shows is that of the peers' port.
func TestPeersPortDoesNotBlameTheCredential(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	f := startFounder(t)
	env := "CONCH_CREDENTIAL=" + f.secret("invite", "--client", "reboots")
	_, out, _ := runConch(t, "voters", "--json", "--addr", f.socket)
	var v view.Voters
	if err := json.Unmarshal([]byte(out), &v); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{"status --can-stop --addr ADDR", "lock x --try --addr ADDR -- true"} {
		p := child.Start(t, child.Self(strings.Fields(strings.Replace(line, "ADDR", v.Members[0].Addr, 1))...), env)
		if p.Exits(exit.NoPeer); !strings.Contains(p.Printed(), "7420") || strings.Contains(p.Printed(), "revoked") {
			t.Errorf("%s: %s", line, p.Printed())
		}
	}
}
