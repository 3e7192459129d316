//go:build unix

package shellpath

import (
	"os/exec"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"
)

func TestShellReadsThePath(t *testing.T) {
	for _, name := range []string{"/etc/tab", "/it's $(echo x)  `y` \"*!", "/a\nb\t1/%s%", `/a\012\`, "/Größe\u00a0\uFFFD\xff'\x1b[2J"} {
		stored := Store(name, 100)
		word, ok := Word(stored)
		if !ok || !utf8.ValidString(word) || strings.ContainsFunc(word, unicode.IsControl) || !SameBase(stored, name) {
			t.Errorf("%q is stored as %q, and shown as %q", name, stored, word)
		}
		if got, err := exec.Command("sh", "-c", "printf '<%s>' "+word).Output(); err != nil || string(got) != "<"+name+">" {
			t.Errorf("the shell reads %s as %q, %v", word, got, err)
		}
	}
}

func TestIncompletePathIsNoWord(t *testing.T) {
	for _, base := range []string{"tab", "a\tb", "x" + strings.Repeat("é", 100)} {
		stored := Store(strings.Repeat("/dir", 50)+"/"+base, MaxCut)
		if _, ok := Word(stored); ok || len(stored) > MaxCut || !utf8.ValidString(stored) || !SameBase(stored, "/"+base) || SameBase(stored, "/other") {
			t.Errorf("%q is stored as %q", base, stored)
		}
	}
	if word, ok := Word(Store("/tab\n", MaxCut)); ok {
		t.Errorf("a shell would drop the end of %s", word)
	}
}
