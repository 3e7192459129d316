package local

import (
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/conchlock/conch/internal/testkit/system"
)

// A socket in another usual place is named, with the line that leads there, and no file is
// taken for one.
func TestElsewhere(t *testing.T) {
	system.NeedSocketFiles(t)
	temp := system.ShortDir(t)
	t.Setenv("TMPDIR", temp)
	t.Setenv("TMP", temp) // for Windows
	t.Setenv("XDG_RUNTIME_DIR", "")
	usual := filepath.Join(os.TempDir(), "conch-"+strconv.Itoa(os.Getuid()), SocketName)
	if err := os.MkdirAll(filepath.Dir(usual), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(usual, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if got := elsewhere("/somewhere"); strings.Contains(got, usual) {
		t.Errorf("a file: %s", got)
	}
	os.Remove(usual)
	l, err := net.Listen("unix", usual)
	if err != nil {
		t.Skip("the path is too long for a socket here")
	}
	defer l.Close()
	want := "export CONCH_ADDR=unix:" + usual
	if system.Windows {
		want = "$env:CONCH_ADDR='unix:" + usual + "'"
	}
	if got := elsewhere("/somewhere"); !strings.Contains(got, want) {
		t.Errorf("got %q", got)
	}
	if got := elsewhere(usual); strings.Contains(got, usual) {
		t.Errorf("the place that was tried: %q", got)
	}
}
