package peer

import (
	"strings"
	"testing"
)

// The systemd unit has the directory on its command line, which the user who checks the file omits.
func TestConfigCheckOfAManagedVoter(t *testing.T) {
	t.Parallel()
	code, _, stderr := runConch(t, "config", "check", writeConfig(t, "managed = true\n"+right))
	if code != 0 || !strings.Contains(stderr, "must be started with --dir") {
		t.Errorf("exit %d: %s", code, stderr)
	}
	checkAll(t, []checked{{"with a directory", "managed = true\n" + right, "--dir " + t.TempDir(), "F is correct: peer a of cluster conch"}})
}
