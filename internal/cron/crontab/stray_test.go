package crontab

import (
	"slices"
	"testing"
)

func TestStrayComments(t *testing.T) {
	for between, want := range map[string][]int{
		"\n":                       {1},
		"DB=shop\n":                {1},
		"\n# a remark\n\n":         {1},
		"# a remark\n":             nil,
		"\n# conch: report\n":      nil,
		"#0 3 * * * ./purge\n\n":   nil,
		"\n#0 3 * * * ./purge\n\n": nil,
	} {
		if got := mustParse(t, purge+between+nightly).StrayComments; !slices.Equal(got, want) {
			t.Errorf("with %q before the job, got %v, want %v", between, got, want)
		}
	}
}
