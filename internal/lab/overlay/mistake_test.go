package overlay

import (
	"errors"
	"testing"

	"github.com/conchlock/conch/internal/lab/longtest"
)

const sample = "testdata/sample/sample_test.go"

func TestOnlyAssertionsCatch(t *testing.T) {
	longtest.Skip(t)
	for _, c := range []struct {
		name, run, code string
		want            error
	}{
		{"wrong result", "Answer", "return 41", nil},
		{"broken contract", "Answer", `panic("no answer")`, nil},
		{"harmless edit", "Answer", "return 6 * 7", errNotCaught},
		{"time limit", "Answer", "select {}", errNoAssertion},
		{"build failure", "Answer", "return", errNoAssertion},
		{"crash", "Answer", "var p *int; return *p", errNoAssertion},
		{"broken test", "Broken", "return 41", errControl},
		{"skipped test", "Skipped", "return 41", errSkipped},
		{"renamed test", "Missing", "return 41", errNoTests},
	} {
		t.Run(c.name, func(t *testing.T) {
			tests := Tests{Run: c.run, Within: "5s", Packages: []string{"./testdata/sample"}}
			m := mutant{edits: []Edit{{sample, "return 42", c.code}}, dir: t.TempDir()}
			if _, err := tests.catch(m); !errors.Is(err, c.want) {
				t.Errorf("got %v, want %v", err, c.want)
			}
		})
	}
}

func TestEditAppliesOnce(t *testing.T) {
	for old, applies := range map[string]bool{"return 42": true, "return 43": false, "42": false} {
		if err := Check([]Edit{{sample, old, ""}}); (err == nil) != applies {
			t.Errorf("replacing %q: got error %v", old, err)
		}
	}
}
