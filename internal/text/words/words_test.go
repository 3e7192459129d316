package words

import "testing"

func TestTextHelpers(t *testing.T) {
	t.Parallel()
	letters := []string{"a", "b", "c", "d", "e", "f", "g"}
	for _, c := range []struct{ got, want string }{
		{Count(0, "peer"), "0 peers"},
		{Count(1, "entry"), "1 entry"},
		{Count(2, "entry"), "2 entries"},
		{Count(2, "key"), "2 keys"},

		{Some(letters[:3], 3), "a, b and c"},
		{Some(letters[:3], 2), "a, b and 1 more"},
		{List(nil), ""},
		{List(letters[:1]), "a"},
		{List(letters), "a, b, c, d, e and 2 more"},
		{Join(letters, "or"), "a, b, c, d, e, f or g"},

		{Printable(" ä\tb\x1b[m\u202e\n"), " ä b [m  "},
		{Printable("a\xff\xfeb\ufffd"), "a?b\ufffd"},
		{Quote(`"ä" \ ` + "\ufffd"), `"ä" \ ` + "\ufffd"},
		{Quote("a\x1b[m"), `"a\x1b[m"`},
		{Quote("a\xff"), `"a\xff"`},

		{Truncate("äöü", 7), "äöü"},
		{Truncate("äöü", 5), "äö"},
		{Shorten("äöü", 6), "äöü"},
		{Shorten("äöüß", 6), "ä..."},
		{Fit("äöü", 3), "äöü"},
		{Fit("äöü", 2), "ä…"},
		{Fit("a", 0), "…"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}
