package labelparts

import "testing"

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
