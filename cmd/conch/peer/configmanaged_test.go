package peer

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/access/invite"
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

// The file of a member needs neither a name nor peers, and must not have certificates.
func TestConfigCheckOfMember(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	invitation := filepath.Join(dir, "invitation")
	if err := os.WriteFile(invitation, []byte(invite.New([]string{"127.0.0.1:1"}, [32]byte{1}, true, time.Now()).Encode()), 0o600); err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{
		"no-vote = true\nserve = ':7420'\n": "is correct for the member in " + dir,
		"tls-cert = 'a.pem'\n":              ".toml: tls-cert needs a list of peers",
		"replace-after = 'soon'\n":          ".toml: replace-after \"soon\"",
	} {
		code, stdout, stderr := runConch(t, "config", "check", writeConfig(t, text), "--dir", dir, "--name", "a", "--invitation-file", invitation)
		if !strings.Contains(stdout+stderr, want) || (code == exit.OK) != (stderr == "") {
			t.Errorf("%q: exit %d, want %q:\n%s%s", text, code, want, stdout, stderr)
		}
	}
}
