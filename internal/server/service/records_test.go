package service

import (
	"context"
	"net/http"
	"strings"
	"testing"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/sys/env"
)

// Reading records takes the right to see a lock, and changing them the right to take it. A backup and
// a restore take these rights for all locks.
func TestRulesForRecords(t *testing.T) {
	t.Parallel()
	peer := join(t)
	r := obey(t, New(env.Open(peer)), rule("program:other", "*", "take"))
	defer r.end()
	for _, lock := range []string{"x", "y"} {
		if err := peer.Mutex(lock).Do(t.Context(), func(context.Context, conch.Token) error { return nil }, conch.Once("1")); err != nil {
			t.Fatal(err)
		}
	}
	const by = `"author": {"by": "me"}`
	calls := []struct{ name, body string }{
		{"GetNote", `{"lock": "x"}`},
		{"ListJobs", `{"prefix": "x", "history": true}`},
		{"Backup", `{` + by + `}`},
		{"PutNote", `{"lock": "x", "note": "YQ==", ` + by + `}`},
		{"Forget", `{"lock": "x", "key": "2", ` + by + `}`},
		{"PauseJob", `{"lock": "x", "length": "60s", ` + by + `}`},
		{"ResumeJob", `{"lock": "x", ` + by + `}`},
		{"Restore", `{"token": "1", ` + by + `}`},
	}
	for _, c := range []struct{ locks, may, allowed, listed string }{
		{"y", "take", "", "y"},
		{"x", "end", "ListJobs GetNote", "x"},
		{"x", "take", "ListJobs GetNote PutNote Forget PauseJob ResumeJob", "x"},
		{"*", "see", "ListJobs GetNote Backup", "xy"},
		{"*", "take", "ListJobs GetNote Backup PutNote Forget PauseJob ResumeJob Restore", "xy"},
	} {
		r.change(rule("program:report", c.locks, c.may))
		for _, call := range calls {
			w, want := r.as(report, "Records/"+call.name, call.body), http.StatusForbidden
			if strings.Contains(c.allowed, call.name) {
				want = http.StatusOK
			}
			if w.Code != want || (len(r.refusals()) == 0) != (want == http.StatusOK) {
				t.Errorf("may %s %s, %s: %d %s", c.may, c.locks, call.name, w.Code, w.Body)
			}
		}
		list := r.as(report, "Records/ListJobs", "{}").Body.String()
		for _, lock := range []string{"x", "y"} {
			if strings.Contains(list, `"`+lock+`"`) != strings.Contains(c.listed, lock) {
				t.Errorf("may %s %s, and is shown %s", c.may, c.locks, list)
			}
		}
	}
	if w := r.as(other, "Records/ListJobs", "{}"); w.Code != http.StatusForbidden {
		t.Errorf("a stranger gets %s", w.Body)
	}
}

func TestBadRequestsForRecords(t *testing.T) {
	t.Parallel()
	r := obey(t, New(env.Open(join(t))), rule("anyone", "*", "take"))
	defer r.end()
	const by = `"author": {"by": "me"}`
	for _, c := range [][2]string{
		{"ListJobs", `{"prefix": "a\nb"}`},
		{"GetNote", `{}`},
		{"GetNote", `{"lock": "x", "wait": "-1s"}`},
		{"PutNote", `{"lock": "x"}`},
		{"PutNote", `{"lock": "x", "note": "` + strings.Repeat("YWFh", 1400) + `", ` + by + `}`},
		{"Forget", `{"lock": "x", "key": " ", ` + by + `}`},
		{"PauseJob", `{"lock": "x"}`},
		{"PauseJob", `{"lock": "x", "length": "-1s", ` + by + `}`},
		{"ResumeJob", `{` + by + `}`},
		{"Backup", `{}`},
		{"Restore", `{"token": "18446744073709551615", ` + by + `}`},
		{"Restore", `{"memos": [{"lock": "x", "memo": "/w=="}], ` + by + `}`},
		{"Restore", `{"memos": [{"lock": ""}], ` + by + `}`},
		{"Prune", `{"notes": true}`},
		{"Prune", `{` + by + `}`},
		{"Prune", `{"notes": true, "jobs": true, ` + by + `}`},
		{"Prune", `{"notes": true, "olderThan": "1s", ` + by + `}`},
		{"Prune", `{"jobs": true, "olderThan": "-1s", ` + by + `}`},
		{"Prune", `{"jobs": true, "prefix": "a\nb", ` + by + `}`},
	} {
		if f := failed(t, r.as(report, "Records/"+c[0], c[1])); f.Code != "invalid_argument" {
			t.Errorf("%s %.60s: %+v", c[0], c[1], f)
		}
	}
}
