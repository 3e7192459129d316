package join

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/conchlock/conch/internal/access/certs"
)

// A directory whose CA key is damaged can join again, and still knows its cluster.
func TestPastOfDamagedAuthority(t *testing.T) {
	dir, ca := t.TempDir(), privateKey{certs.NewKey()}
	k := keys{
		Info: Info{State: Joined, Name: "a", Addr: "a:7400", CA: ca.fingerprint()},
		Key:  privateKey{certs.NewKey()}, Authorities: []privateKey{ca},
	}
	if err := k.write(Directory(dir)); err != nil {
		t.Fatal(err)
	}

	path := filepath.Join(dir, File)
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	text, err := ca.MarshalJSON()
	if err != nil {
		t.Fatal(err)
	}
	damaged := strings.Replace(string(data), string(text), `"`+string(text[2:]), 1)
	if err := os.WriteFile(path+aside, []byte(damaged), 0o600); err != nil {
		t.Fatal(err)
	}

	if past := inheritPast(Directory(dir), keys{Info: Info{State: Empty}}); !slices.Contains(past, k.CA.ID()) {
		t.Errorf("the directory remembers %v, want the CA %s", past, k.CA.ID())
	}
}
