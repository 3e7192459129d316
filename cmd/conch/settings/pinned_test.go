package settings

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/conchlock/conch/internal/access/credential"
)

// A pinned address would hide the empty variable from the conch lock of a rerun.
func TestPinnedPeerLeavesAnEmptyVariableToBeRefused(t *testing.T) {
	t.Setenv("CONCH_ADDR", "")
	t.Setenv(credential.FileEnv, "")
	t.Setenv(credential.Env, "")
	if got := PinnedPeer(); got != nil {
		t.Errorf("it pins %q", got)
	}
}

func TestPinnedPeerFindsTheSameCredential(t *testing.T) {
	home := t.TempDir()
	t.Chdir(home)
	t.Setenv("HOME", home)
	t.Setenv("USERPROFILE", home)
	file := filepath.Join(home, "secret")
	for _, written := range []string{"secret", "~/secret", `"` + file + `"`} {
		t.Setenv(credential.FileEnv, written)
		if got := PinnedPeer(); !slices.Equal(got, []string{credential.FileEnv + "=" + file}) {
			t.Errorf("%s becomes %q", written, got)
		}
	}
}
