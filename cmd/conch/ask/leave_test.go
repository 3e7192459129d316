package ask

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/sys/statedir"
)

func TestLeaveWithoutAName(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		file, content, says string
		after               statedir.State
	}{
		{statedir.UnfinishedFile, `{"command":"init"}`, "conch init did not finish", statedir.New},
		{statedir.KeysFile, "damaged", "This machine has left", statedir.Removed},
		{statedir.DamagedStateFile, "", "This machine has left", statedir.Removed},
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, c.file), []byte(c.content), 0o600); err != nil {
			t.Fatal(err)
		}
		code, stdout, stderr := runConch(t, "leave", "--yes", "--dir", dir)
		d, err := statedir.Inspect(dir)
		if code != exit.OK || !strings.Contains(stdout, c.says) || strings.Contains(stdout+stderr+d.Advice(), "NAME") || err != nil || d.State != c.after {
			t.Errorf("%s: exit %d, %+v, %v:\n%s%s", c.file, code, d, err, stdout, stderr)
		}
	}
}
