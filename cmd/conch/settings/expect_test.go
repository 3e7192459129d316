package settings

import "testing"

func TestExpectQuotedName(t *testing.T) {
	for typed, want := range map[string]string{
		`"nightly report"`: "nightly report",
		`"a,b"`:            "a,b",
		`"c:\new job"`:     `c:\new job`,
		`"report"`:         `"report"`,
		`"`:                `"`,
	} {
		e := Expect{typed}
		if err := e.Check(""); err != nil || e[0] != want {
			t.Errorf("%s: got %q, %v", typed, e, err)
		}
	}
}
