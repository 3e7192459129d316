//go:build unix

package credential_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/conchlock/conch/internal/access/credential"
)

// Kubernetes replaces a secret by changing the link ..data.
func TestRereaderFollowsALinkFromAnotherDirectory(t *testing.T) {
	dir := t.TempDir()
	publish := func(version string) {
		t.Helper()
		text := credential.Credential{Cert: []byte(version)}.Encode()
		err := errors.Join(
			os.Mkdir(filepath.Join(dir, version), 0o700),
			os.WriteFile(filepath.Join(dir, version, "credential"), []byte(text), 0o600),
			os.Symlink(version, filepath.Join(dir, "..next")),
			os.Rename(filepath.Join(dir, "..next"), filepath.Join(dir, "..data")),
		)
		if err != nil {
			t.Fatal(err)
		}
	}
	publish("first")
	t.Chdir(dir)
	r := credential.NewRereader("..data/credential")

	t.Chdir(t.TempDir())
	publish("second")
	if found, err := r.Read(t.Context()); err != nil || string(found.Cert) != "second" {
		t.Errorf("got %q, %v", found.Cert, err)
	}
}

func TestRereaderOpensNoPipe(t *testing.T) {
	path := filepath.Join(t.TempDir(), "credential")
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	r := credential.NewRereader(path)
	if err := errors.Join(os.Remove(path), unix.Mkfifo(path, 0o600)); err != nil {
		t.Fatal(err)
	}

	if _, err := r.Read(t.Context()); err == nil || !strings.Contains(err.Error(), "not a regular file") {
		t.Errorf("a file that has become a pipe gives %v", err)
	}
	if credential.NewRereader(path) != nil || credential.NewRereader("") != nil {
		t.Error("a pipe, or no file at all, can be read again")
	}
}
