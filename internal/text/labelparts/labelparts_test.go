package labelparts

import (
	"strings"
	"testing"
)

func TestOf(t *testing.T) {
	for label, want := range map[string]Parts{
		"me@web1 (process 7, /bin/a (b))":  {"me@web1", "me", "web1", "7", "/bin/a (b)", true},
		"x from me@corp@web1 (process 7)":  {"x from me@corp@web1", "me@corp", "web1", "7", "", true},
		"me@web1 (process 7, a@b (process": {"me@web1", "me", "web1", "7", "a@b (process", false},
		"me@web1 (process":                 {"me@web1", "me", "web1", "", "", false},
		"me@web1 (processing orders)":      {},
		"the exporter":                     {},
	} {
		if got, ok := Of(label); got != want || ok != (want != Parts{}) {
			t.Errorf("%s: got %+v, %t", label, got, ok)
		}
	}
}

func TestCutLabel(t *testing.T) {
	const label = "me@web1 (process 4711, worker)"
	for n := len("me@web1 (process"); n <= len(label); n++ {
		if p, _ := Of(label[:n]); p.Host != "web1" || !p.MayName("worker") || p.MayName("workers") != (n < len(label)) {
			t.Errorf("%s: got %+v", label[:n], p)
		}
	}
}

func TestHostOf(t *testing.T) {
	for _, c := range []struct{ label, named, want string }{
		{"request 17", "web1", "web1"},
		{"me@web2 (process 7, sh)", "web1", "web1"},
		{"me@büro-1 (process 7, sh)", "", "büro-1"},
		{"build-17 from me@web2 (process 7, sh)", "", "web2"},
		{"mail to me@example.org", "", ""},
		{"refund for bob@example.org (process 17, sh)", "", ""},
		{"mail from bob@example.org (process 17)", "", ""},
		{"ci@gitlab (process 5, deploy) from me@web2 (process 7, sh)", "", "web2"},
		{"me@" + strings.Repeat("x", MaxHost+1) + " (process 7, sh)", "", ""},
		{"request 17", "", ""},
	} {
		if got := HostOf(c.label, c.named); got != c.want {
			t.Errorf("HostOf(%q, %q) = %q, want %q", c.label, c.named, got, c.want)
		}
	}
}

func TestOn(t *testing.T) {
	for _, c := range []struct{ label, host, want string }{
		{"request 17", "web1", "request 17 on web1"},
		{"request 17", "", "request 17"},
		{"", "web1", "a client on web1"},
		{"", "", ""},
		{"web1", "web1", "web1"},
		{"me@web1", "web1", "me@web1"},
		{"me@web1, after 1s: exit code 1", "web1", "me@web1, after 1s: exit code 1"},
		{"me@web1 (process 7, sh)", "web1", "me@web1 (process 7, sh)"},
		{"me@web10", "web1", "me@web10 on web1"},
		{"backup of web1", "web1", "backup of web1 on web1"},
	} {
		if got := On(c.label, c.host); got != c.want {
			t.Errorf("On(%q, %q) = %q, want %q", c.label, c.host, got, c.want)
		}
	}
}
