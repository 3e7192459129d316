package check

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"
)

// A peer of release 0.6 wrote the trace. A reservation turns a try away, has a step, is renewed and
// expires. Another is closed and then removed by force, and a plain caller enters.
func TestReservations(t *testing.T) {
	stored, err := os.ReadFile("testdata/reserved/a.ndjson")
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name, old, new string
		want           Verdict
	}{
		{"as written", `^`, "", True},
		{"a plain caller enters a closed reservation", `.*"event":"remove".*\n`, "", False},
		{"two owners have reservations", `.*"event":"expire".*\n`, "", False},
		{"a step has another owner", `("event":"admit".*"owner":")`, "${1}0", False},
		{"the gate admits a plain caller", `("event":"admit".*),"owner":"\w+"`, "$1", False},
		{"confirmations are lost", `.*"event":"reserve".*\n`, "", True},
		{"the confirmation of a shorter time is lost", `.*"event":"renew".*\n`, "", True},
		{"the removal may be missing", `.*"event":"(start|remove)".*\n`, "", Unknown},
		{"a timer ends early", `("event":"(renew|expire)".*"lease":)`, "${1}9", Unknown},
	} {
		dir, edit := t.TempDir(), regexp.MustCompile(tt.old)
		if err := os.WriteFile(filepath.Join(dir, "a.ndjson"), edit.ReplaceAll(stored, []byte(tt.new)), 0o600); err != nil || !edit.Match(stored) {
			t.Fatalf("%s: the trace was not edited: %v", tt.name, err)
		}
		r, err := Dir(dir)
		if err != nil {
			t.Fatal(err)
		}
		if r.Verdict != tt.want || r.Rules[exclusion].Verdict != tt.want {
			t.Errorf("%s: the verdict is %s, want %s: %+v", tt.name, r.Verdict, tt.want, r.Findings)
		}
	}
}
