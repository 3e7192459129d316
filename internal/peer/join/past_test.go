package join

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/conchlock/conch/internal/access/certs"
)

// A lost byte costs at most the ID that it was a part of.
func TestPastOfDamagedFile(t *testing.T) {
	dir, first, present := t.TempDir(), privateKey{certs.NewKey()}, privateKey{certs.NewKey()}
	k := keys{
		Info: Info{State: Joined, Name: "a", Addr: "a:7400", CA: present.fingerprint()},
		Key:  privateKey{certs.NewKey()}, Authorities: []privateKey{first, present},
		Invitation: "5c72e84d11ba", Past: []string{"29543cf56815"},
	}
	if err := k.write(Directory(dir)); err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile(filepath.Join(dir, File))
	if err != nil {
		t.Fatal(err)
	}
	firstText, err := first.MarshalJSON()
	if err != nil {
		t.Fatal(err)
	}

	// Each ID is to be found while its text is in the file. The present CA is there twice.
	texts := map[string][]byte{
		k.Invitation:             []byte(k.Invitation),
		k.Past[0]:                []byte(k.Past[0]),
		first.fingerprint().ID(): bytes.Trim(firstText, `"`),
		k.CA.ID():                nil,
	}
	for i := range data {
		damaged := slices.Delete(slices.Clone(data), i, i+1)
		past := pastOfFile(damaged)
		for id, text := range texts {
			if bytes.Contains(damaged, text) && !slices.Contains(past, id) {
				t.Errorf("without byte %d, the directory remembers %v, want also %s", i, past, id)
			}
		}
	}
}

// The keys of copies look like those of CAs, and come later in the file.
func TestPastOutlastsCopies(t *testing.T) {
	dir, ca := t.TempDir(), privateKey{certs.NewKey()}
	k := keys{
		Info: Info{State: Joined, Name: "a", Addr: "a:7400", CA: ca.fingerprint()},
		Key:  privateKey{certs.NewKey()}, Authorities: []privateKey{ca},
		Invitation: "5c72e84d11ba", Past: []string{"29543cf56815"},
	}
	for range maxCopies {
		k.Copies = append(k.Copies, knownCopy{certs.Fingerprint(certs.NewKey().Public()), "b:7400"})
	}
	if err := k.write(Directory(dir)); err != nil {
		t.Fatal(err)
	}
	data, err := os.ReadFile(filepath.Join(dir, File))
	if err != nil {
		t.Fatal(err)
	}

	past := pastOfFile(data[:len(data)-3])
	for _, id := range []string{k.Invitation, k.Past[0], k.CA.ID()} {
		if !slices.Contains(past, id) {
			t.Errorf("the directory has forgotten %s", id)
		}
	}
}
