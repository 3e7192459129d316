package rights

import (
	"slices"
	"strings"
	"testing"
)

func TestNew(t *testing.T) {
	for _, tt := range []struct {
		may, locks []string
		want       string // the rights, or a part of the error
	}{
		{nil, nil, "unlimited"},
		{[]string{"see"}, nil, "see on all locks"},
		{[]string{"ask", "see", "take"}, []string{"bill-*", "a&may=end, b", "bill-*"}, "take, ask on bill-*, a&may=end, b"},
		{[]string{"voters"}, []string{"*"}, "voters on all locks"},
		{nil, []string{"x"}, "at least one right"},
		{[]string{}, nil, "at least one right"},
		{[]string{"take"}, []string{}, "at least one lock"},
		{[]string{"take"}, []string{""}, "name"},
		{[]string{"tale"}, nil, `did you mean "take"`},
		{[]string{"take"}, []string{"*-bill"}, "only be the last"},
		{[]string{"voters"}, []string{"x*"}, "belong to all locks"},
		{[]string{"take"}, []string{strings.Repeat("ä", 100)}, "name fewer locks"},
	} {
		r, err := New(tt.may, tt.locks)
		switch {
		case err != nil && !strings.Contains(err.Error(), tt.want):
			t.Errorf("%q on %q: %v; want %s", tt.may, tt.locks, err, tt.want)
		case err == nil && (r.String() != tt.want || Decode(r.Encode()).String() != tt.want):
			t.Errorf("%q on %q: %s, and after decoding %s; want %s", tt.may, tt.locks, r, Decode(r.Encode()), tt.want)
		}
	}
}

// Certificates of this release have these texts, so they keep their meaning.
func TestDecode(t *testing.T) {
	r := Decode("locks=bill-%2A&locks=report&may=take&may=end")
	for lock, want := range map[string]bool{"bill-": true, "bill-7": true, "report": true, "bill": false, "report2": false, "*": false} {
		if r.Allow(See, lock) != want || r.Allow(Take, lock) != want || r.Allow(End, lock) != want || r.Allow(Ask, lock) {
			t.Errorf("lock %q: want %t", lock, want)
		}
	}
	if r.AllowAll(See) || !Decode("locks=%2A&may=see").AllowAll(See) {
		t.Error("only * stands for all locks")
	}
}

// A build of 0.14 with Go 1.27 has put such names into certificates.
func TestNameWithRecentCharacterKeepsOtherRights(t *testing.T) {
	r := Decode("locks=report&locks=%F0%9F%AB%A9&locks=%F0%9F%AB%A9-%2A&may=take")
	if !r.Allow(Take, "report") {
		t.Errorf("the rights are %s, want take on report", r)
	}
}

func TestUnknownRightsAllowNothing(t *testing.T) {
	for _, text := range []string{"x", "%", "may=take", "locks=%2A", "locks=%2A&may=fly", "locks=%2A&may=take&until=2030", "locks=%2A&may=take&a;b"} {
		if r := Decode(text); r.AllowAny() || r.Allow(See, "x") || r.Encode() != text {
			t.Errorf("%q gives %s", text, r)
		}
	}
}

// A credential names exactly the locks that were asked for, whatever characters they have.
func FuzzLocks(f *testing.F) {
	f.Add("a&locks=*", "é *")
	f.Add("#%2A", "?+;")
	f.Fuzz(func(t *testing.T, a, b string) {
		r, err := New([]string{"take"}, []string{a, b})
		if err != nil {
			return
		}
		if got := Decode(r.Encode()); got.may != r.may || !slices.Equal(got.locks, r.locks) {
			t.Errorf("%s has become %s", r, got)
		}
	})
}
