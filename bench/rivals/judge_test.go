package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// Whoever lets two in at a time gets no figures.
func TestJudge(t *testing.T) {
	one := loop{Client: 1, Stays: []stay{{1, 2}, {5, 6}}, Longest: 3 * time.Second}
	for _, c := range []struct {
		name string
		two  loop
		want contention
		err  string
	}{
		{"in turns", loop{Client: 2, Stays: []stay{{3, 4}, {7, 8}}}, contention{3, 1, 3 * time.Second}, ""},
		{"one starves", loop{Client: 2, Longest: 9 * time.Second}, contention{0, 0.5, 9 * time.Second}, ""},
		{"two inside", loop{Client: 2, Stays: []stay{{3, 6}}}, contention{}, "clients 2 and 1 were inside at the same time"},
	} {
		got, err := judge([]loop{one, c.two})
		if err == nil && (c.err != "" || got != c.want) || err != nil && err.Error() != c.err {
			t.Errorf("%s: %+v, %v", c.name, got, err)
		}
	}
}

// The table takes the place of the last one, and a page without a place for it stays as it is.
func TestRewrite(t *testing.T) {
	page := filepath.Join(t.TempDir(), "page.md")
	for _, c := range []struct{ text, want, err string }{
		{"a\n" + begin + "old\n" + end + "b\n", "a\n" + begin + "\nnew\n\n" + end + "b\n", ""},
		{"a\n", "a\n", "between which the table belongs"},
	} {
		if err := os.WriteFile(page, []byte(c.text), 0o644); err != nil {
			t.Fatal(err)
		}
		err := rewrite(page, "new\n")
		if (err == nil) != (c.err == "") || err != nil && !strings.Contains(err.Error(), c.err) {
			t.Errorf("%q: %v", c.text, err)
		}
		if got, err := os.ReadFile(page); err != nil || string(got) != c.want {
			t.Errorf("%q, %v; want %q", got, err, c.want)
		}
	}
}

// Conch is compared with the best of the other services, and never with itself.
func TestLead(t *testing.T) {
	measured := func(name string, took ...float64) result {
		return result{system: system{name: name}, figures: map[string][]float64{handMicro: took}}
	}
	b := bench{results: []result{measured("Conch here", 1), measured("Conch there", 9, 2, 4), measured("slow", 50), measured("quick", 12)}}
	for i, want := range []string{"12", "3.00", "", ""} {
		if got := b.lead(&b.results[i], handMicro, func(took float64) float64 { return 1 / took }); got != want {
			t.Errorf("%s: %q, want %q", b.results[i].name, got, want)
		}
	}
}
