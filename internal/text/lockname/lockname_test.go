package lockname_test

import (
	"strings"
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/text/lockname"
)

func TestNormal(t *testing.T) {
	long := strings.Repeat("\u0958", 60) // composing makes it twice as long
	for _, c := range []struct{ what, typed, want string }{
		{"a plain name", "nightly-report", "nightly-report"},
		{"blanks inside", "the nightly  report", "the nightly  report"},
		{"composed", "z\u00fcrich", "z\u00fcrich"},
		{"decomposed", "zu\u0308rich", "z\u00fcrich"},
		{"decomposed Hangul", "\u1112\u1161\u11ab", "\ud55c"},
		{"a sign with two numbers", "10 k\u2126", "10 k\u03a9"},
		{"a blank at the end", "nightly ", "nightly"},
		{"a blank at the start", " nightly", "nightly"},
		{"a line end", "nightly\r\n", "nightly"},
		{"a no-break space", "the\u00a0report\u00a0", "the report"},
		{"a no-break hyphen", "nightly\u2011report", "nightly-report"},
		{"an emoji as a picture", "\u26a0\ufe0f deploy", "\u26a0 deploy"},
		{"blanks alone", "   ", " "},
		{"nothing that is seen", "\ufe0f", " "},
		{"too long when composed", long, long},

		{"case", "Nightly", "Nightly"},
		{"a superscript", "m\u00b2", "m\u00b2"},
		{"no name", "", ""},
		{"a tab inside", "a\tb", "a\tb"},
		{"no UTF-8", "\xff ", "\xff "},
	} {
		if got := lockname.Normal(c.typed); got != c.want {
			t.Errorf("%s: Normal(%+q) = %+q, want %+q", c.what, c.typed, got, c.want)
		}
	}
}

// TestNormalAllocatesNothing holds for the names that are used most: every Lock comes by
// here.
func TestNormalAllocatesNothing(t *testing.T) {
	for _, name := range []string{"nightly-report", "the nightly report", "z\u00fcrich"} {
		if n := testing.AllocsPerRun(100, func() { lockname.Normal(name) }); n > 0 {
			t.Errorf("Normal(%q) allocates %v times", name, n)
		}
	}
}

func FuzzNormal(f *testing.F) {
	for _, name := range []string{"nightly ", "zu\u0308rich", " \ufe0f", "a" + strings.Repeat("\u0301", 40), strings.Repeat("\u0958", 60), "\xff"} {
		f.Add(name)
	}
	f.Fuzz(func(t *testing.T, typed string) {
		name := lockname.Normal(typed)
		if again := lockname.Normal(name); again != name {
			t.Errorf("%+q becomes %+q, and that %+q", typed, name, again)
		}
		if algo.CheckLock(typed) == nil {
			if err := algo.CheckLock(name); err != nil {
				t.Errorf("%+q was a name, and becomes %+q: %v", typed, name, err)
			}
		}
	})
}

func BenchmarkNormal(b *testing.B) {
	for _, name := range []string{"nightly-report", "z\u00fcrich", "zu\u0308rich"} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				lockname.Normal(name)
			}
		})
	}
}
