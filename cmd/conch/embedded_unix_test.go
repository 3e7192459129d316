//go:build unix

package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/system"
	"github.com/conchlock/conch/serve"
)

// The commands of an operator work with a cluster whose only peer is part of a Go program.
func TestCommandsReachAnEmbeddedPeer(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	dir := system.ShortDir(t)
	addrs, err := loopback.Free(2)
	if err != nil {
		t.Fatal(err)
	}
	cfg := conch.Config{Name: "a", Dir: dir, Advertise: addrs[0], TTL: 3 * time.Second}
	if _, err := conch.Init(t.Context(), cfg); err != nil {
		t.Fatal(err)
	}
	peer, err := serve.Join(t.Context(), cfg, serve.Config{Serve: addrs[1]})
	if err != nil {
		t.Fatal(err)
	}
	defer peer.Close()
	hold, err := peer.Mutex("migrate").Lock(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	run := func(want string, args ...string) string {
		t.Helper()
		code, stdout, stderr := runConch(t, args...)
		if code != exit.OK || !strings.Contains(stdout+stderr, want) {
			t.Fatalf("conch %s: exit %d, want %q:\n%s%s", args[0], code, want, stdout, stderr)
		}
		return stdout
	}
	at, credential := "--addr=unix:"+filepath.Join(dir, "conch.sock"), filepath.Join(dir, "credential")
	run(", encrypted,", "status", at)
	run("migrate is held", "why", "migrate", at)
	run("conch-invite-", "invite", at)
	run("", "backup", filepath.Join(dir, "backup"), at)
	if err := os.WriteFile(credential, []byte(run("conch-client-", "invite", "--client", "billing", at)), 0o600); err != nil {
		t.Fatal(err)
	}
	run("migrate", "locks", "--credential-file", credential)
	go func() {
		<-hold.Context().Done()
		_ = hold.Unlock() // It reports the loss.
	}()
	run("migrate", "unlock", "migrate", "--force", "--reason", "test", at)
	<-hold.Context().Done()
}
