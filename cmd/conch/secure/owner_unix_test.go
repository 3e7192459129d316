//go:build unix

package secure

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/conchtest"
)

func TestSecretThatTheDirectorysOwnerCannotRead(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("this needs root")
	}
	t.Parallel()
	for uid, want := range map[int]bool{0: false, 4321: true} {
		dir := t.TempDir()
		if err := os.Chown(dir, uid, uid); err != nil {
			t.Fatal(err)
		}
		runTLS(t, dir, "init --dir DIR")
		_, _, issued := runTLS(t, dir, "issue a --dir DIR")
		_, _, made := conchtest.Run(t, Keyring(), "init", filepath.Join(dir, "keys"))
		if strings.Contains(issued, "chown 4321") != want || strings.Contains(made, "chown 4321") != want {
			t.Errorf("in a directory of user %d, the commands say %q and %q", uid, issued, made)
		}
	}
}
