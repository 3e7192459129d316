//go:build unix

package main

import (
	"os"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
)

func TestEmptySettingSelectsNoPeer(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.WriteFile("tab", []byte("0 3 * * * true\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"CONCH_ADDR", "CONCH_CREDENTIAL", "CONCH_CREDENTIAL_FILE"} {
		t.Setenv(name, "")
		_ = os.Unsetenv(name)
	}

	for _, c := range []struct{ variable, line, empty string }{
		{"CONCH_CREDENTIAL", "lock x --try -- true", "$CONCH_CREDENTIAL"},
		{"CONCH_CREDENTIAL_FILE", "status", "$CONCH_CREDENTIAL_FILE"},
		{"CONCH_CREDENTIAL", "cron shop tab", "$CONCH_CREDENTIAL"},
		{"CONCH_ADDR", "note get x", "$CONCH_ADDR"},
		{"CONCH_ADDR", "remove web3", "$CONCH_ADDR"},
		{"", "lock x --try --addr= -- true", "--addr"},
		{"", "locks --credential-file=", "--credential-file"},
		{"", "remove web3 --addr=", "--addr"},
		{"", "invite --revoke billing --addr=", "--addr"},
	} {
		t.Run(c.line, func(t *testing.T) {
			if c.variable != "" {
				t.Setenv(c.variable, "")
			}
			code, _, stderr := runConch(t, strings.Fields(c.line)...)
			if code != exit.Misused || !strings.HasPrefix(stderr, "conch: "+c.empty+" is empty: give it") || strings.Contains(stderr, "warning") {
				t.Errorf("exit code %d: %s", code, stderr)
			}
		})
	}
}

func TestLeaveWithAnEmptyDirSelectsNoPeer(t *testing.T) {
	t.Setenv("CONCH_ADDR", "")
	_ = os.Unsetenv("CONCH_ADDR")
	conchtest.Refuses(t, rootCommand(), "leave --dir=", exit.Misused, "--dir is empty: give it")

	// If another setting names the peer, the directory is that of its socket.
	conchtest.Refuses(t, rootCommand(), "leave --dir= --addr unix:nowhere", exit.NoPeer, "no peer")
}
