package words

import "testing"

func TestForShell(t *testing.T) {
	t.Parallel()
	got := ForShell("--dir=/var/lib/conch", "gr\u00fcn7", "", "a b", "it's", "$HOME", "a\n")
	if want := "--dir=/var/lib/conch gr\u00fcn7 '' 'a b' 'it'\\''s' '$HOME' 'a\n'"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
