package settings

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/conchlock/conch/internal/access/credential"
)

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
