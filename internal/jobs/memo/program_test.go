package memo

import "testing"

func TestOtherProgram(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ done, starting, want string }{
		{"shop-cleanup", "blog-cleanup", "shop-cleanup"},
		{"shop-cleanup #0a1b", "blog-cleanup #0a1b", "shop-cleanup"},
		{"report #1", "report #2", "report #1"},
		{"setup #0a1b", "setup #ffff", ""},
		{"setup #0a1b", "setup", ""},
		{"setup", "setup.exe #0a1b", ""},
		{"setup", "shell #0a1b", ""},
		{"bash #0a1b", "setup", ""},
		{"conch cron shop", "setup", ""},
		{"setup", "conch cron shop", ""},
		{"", "setup", ""},
		{"setup", "", ""},
	} {
		if got := otherProgram(c.done, c.starting); got != c.want {
			t.Errorf("%q after %q: got %q, want %q", c.starting, c.done, got, c.want)
		}
	}
}
