package statedir

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestLongHostName(t *testing.T) {
	t.Chdir(t.TempDir())
	parent, long := strings.Repeat("p", 40), strings.Repeat("h", 63)
	check := func(host, want string) {
		t.Helper()
		if got := hostDir(parent, host); got != filepath.Join(parent, want) {
			t.Errorf("host %s has the directory %s, want %s", host, got, want)
		}
	}
	check(long[:51], long[:51]) // The socket just fits.
	check(long, "98918cd4")     // The Python client expects the same.
	dir := filepath.Join(parent, long)
	if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, StateFile), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	check(long, long)
}
