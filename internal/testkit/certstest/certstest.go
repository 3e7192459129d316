// Package certstest makes certificates for tests.
package certstest

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/access/certs"
)

// Authority is an authority whose file is in a directory, where its certificates go as well.
type Authority struct {
	Dir string
	PEM []byte // its certificate
	*certs.Authority
}

// New makes an authority, and writes ca.pem into a directory.
func New(t testing.TB, dir string) *Authority {
	t.Helper()
	files, err := certs.NewAuthority(time.Now(), time.Now().Add(24*time.Hour))
	if err != nil {
		t.Fatal(err)
	}
	a, err := certs.ReadAuthority(files)
	if err != nil {
		t.Fatal(err)
	}
	Write(t, filepath.Join(dir, certs.AuthorityFile), files.Cert)
	return &Authority{dir, files.Cert, a}
}

// Peer issues a certificate for a peer, and returns its file.
func (a *Authority) Peer(t testing.TB, name string) string {
	t.Helper()
	return a.Issue(t, certs.Identity{Kind: certs.Peer, Name: name}, time.Now(), time.Now().Add(time.Hour))
}

// Program issues a certificate for a program, and returns its file.
func (a *Authority) Program(t testing.TB, name string) string {
	t.Helper()
	return a.Issue(t, certs.Identity{Kind: certs.Program, Name: name}, time.Now(), time.Now().Add(time.Hour))
}

// Issue issues a certificate that is good for the loopback as well, and returns its file. It
// replaces an earlier one of that name.
func (a *Authority) Issue(t testing.TB, id certs.Identity, from, until time.Time) string {
	t.Helper()
	files, err := a.Authority.Issue(id, []string{"localhost", "127.0.0.1", "::1"}, from, until)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(a.Dir, id.Name+".pem")
	Write(t, certs.KeyFile(path), files.Key)
	Write(t, path, files.Cert)
	return path
}

// Write replaces a file.
func Write(t testing.TB, path string, text []byte) {
	t.Helper()
	if err := os.WriteFile(path+".new", text, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(path+".new", path); err != nil {
		t.Fatal(err)
	}
}
