package setup

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/internal/access/invite"
	"github.com/conchlock/conch/internal/sys/statedir"
	"github.com/conchlock/conch/internal/virtual"
)

func TestBrokenMemberStaysInItsCluster(t *testing.T) {
	t.Parallel()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	for name, breakIt := range map[string]func(dir string) error{
		"damaged keys": func(dir string) error { return os.WriteFile(filepath.Join(dir, statedir.KeysFile), nil, 0o600) },
		"no keys":      func(dir string) error { return os.Remove(filepath.Join(dir, statedir.KeysFile)) },
		"no state":     func(dir string) error { return os.Remove(filepath.Join(dir, statedir.StateFile)) },
	} {
		dir := t.TempDir()
		var own invite.Invitation
		synctest.Test(t, func(t *testing.T) {
			text, err := virtual.NewWorld().Init(t.Context(), conch.Config{Name: "a", Dir: dir})
			if err == nil {
				own, err = invite.Parse(text)
			}
			if err != nil {
				t.Fatal(err)
			}
		})
		if err := breakIt(dir); err != nil {
			t.Fatal(err)
		}
		for ca, want := range map[[32]byte]string{own.CA: "gave up", {1}: "conch leave --force"} {
			invitation := invite.New([]string{silent.Addr().String()}, ca, false, time.Now()).Encode()
			_, _, stderr := conchtest.Run(t, program(), "join", invitation, "--dir", dir, "--name", "a", "--advertise", "127.0.0.1", "--socket", "none", "--wait", "1ns")
			if !strings.Contains(stderr, want) {
				t.Errorf("%s: want %q in: %s", name, want, stderr)
			}
		}
	}
}
