//go:build unix

package secure

import (
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/access/certs"
)

// Whoever could read a key can also read the renewed one, by the same path.
func TestRenewKeepsAccess(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	runTLS(t, dir, "init --dir DIR")
	runTLS(t, dir, "issue a --dir DIR")
	link, key := filepath.Join(dir, "a-key.pem"), filepath.Join(t.TempDir(), "private.pem")
	uid, gid := os.Getuid(), os.Getgid()
	if uid == 0 {
		uid, gid = 1, 2
	}
	for _, err := range []error{os.Rename(link, key), os.Symlink(key, link), os.Chown(key, uid, gid), os.Chmod(key, 0o440)} {
		if err != nil {
			t.Fatal(err)
		}
	}
	if code, _, stderr := runTLS(t, dir, "issue a --renew --dir DIR"); code != exit.OK {
		t.Fatalf("exit %d, %s", code, stderr)
	}
	if _, err := certs.Open(certs.Settings{Cert: filepath.Join(dir, "a.pem"), Key: key}, nil); err != nil {
		t.Errorf("the key behind the link: %v", err)
	}
	info, err := os.Stat(link)
	if err != nil {
		t.Fatal(err)
	}
	if s := info.Sys().(*syscall.Stat_t); int(s.Uid) != uid || int(s.Gid) != gid || info.Mode() != 0o440 {
		t.Errorf("the key has %d:%d and %v, want %d:%d and -r--r-----", s.Uid, s.Gid, info.Mode(), uid, gid)
	}
}
