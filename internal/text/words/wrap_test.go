package words

import "testing"

func TestWrap(t *testing.T) {
	for _, tt := range []struct {
		name, text, want string
		width            int
	}{
		{"fits", "as it is\n", "as it is\n", 8},
		{"no terminal", "one two three\n", "one two three\n", 0},
		{"words", "one two three four\n", "one two\nthree\nfour\n", 9},
		{"last column", "  lease  another 4s, renewed while it answers\nnext\n", "  lease  another 4s,\n         renewed while\n         it answers\nnext\n", 22},
		{"narrow", "NAME      FOR       one two three\n", "NAME      FOR\none two three\n", 16},
		{"long word", "see https://example.org/a/b then\n", "see\nhttps://example.org/a/b\nthen\n", 10},
		{"no end", "één twee drie", "één twee\ndrie", 8},
		{"blank", "\n\n", "\n\n", 1},
		{"begins with a blank", " one two\n", " one\ntwo\n", 5},
		{"one column", "a b\n", "a\nb\n", 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if got := Wrap(tt.text, tt.width); got != tt.want {
				t.Errorf("%d columns:\n%s\nwant:\n%s", tt.width, got, tt.want)
			}
		})
	}
}
