package rules

import (
	"strings"
	"testing"
)

func TestDigest(t *testing.T) {
	const first, second = "[[rule]]\nwho = [\"user:anna\", \"program:ci\"]\nlocks = [\"a*\", \"b\"]\nmay = \"take\"\n", "[[rule]]\nwho = \"anyone\"\nlocks = \"*\"\nmay = \"see\"\n"
	digest := func(text, uid string) uint64 {
		s, _, err := Parse("F", []byte(text), func(string, string) (string, error) { return uid, nil })
		if err != nil {
			t.Fatal(err)
		}
		return s.Digest()
	}
	edited := func(old, next string) string { return strings.Replace(first, old, next, 1) + second }
	want := digest(first+second, "1000")
	for text, same := range map[string]bool{
		"# Ours.\n" + second + first:        true,
		edited(`"a*", "b"`, `"b", "a*"`):    true,
		edited(`"take"`, `["see", "take"]`): true,
		edited(`"take"`, `"end"`):           false,
		edited(`"a*"`, `"a"`):               false,
		edited("anna", "backup"):            false,
		first:                               false,
	} {
		if got := digest(text, "1001"); (got == want) != same {
			t.Errorf("the digests are %x and %x for\n%s", want, got, text)
		}
	}
	if digest("", "") == (*Set)(nil).Digest() {
		t.Error("a file that allows nothing passes for no file")
	}
}
