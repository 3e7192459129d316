package local_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/conchlock/conch/internal/rpc/local"
)

func TestSplit(t *testing.T) {
	odd := filepath.Join(t.TempDir(), "s,b:1")
	if err := os.WriteFile(odd, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for list, want := range map[string][]string{
		"a:1, [::1]:2,a:1":                {"a:1", "[::1]:2"},
		"unix:/x,y/s":                     {"unix:/x,y/s"},
		"unix:/x,b:1/s":                   {"unix:/x,b:1/s"},
		"unix:/x, y,,/s,unix:t,b:1":       {"unix:/x, y,,/s", "unix:t", "b:1"},
		"unix:" + odd + ",c:1":            {"unix:" + odd, "c:1"},
		"\ufeffa:1\r\n\r\nb:1 c:1 ,\n":    {"a:1", "b:1", "c:1"},
		"unix:/my dir/s\r\nunix:/t b:1\n": {"unix:/my dir/s", "unix:/t", "b:1"},
		"unix:/s\nb":                      nil,
		" ":                               nil,
		"a:1,":                            nil,
		"a:1,b":                           nil,
		"a:1,unix:":                       nil,
	} {
		if got, err := local.Split(list); !slices.Equal(got, want) || (err != nil) != (want == nil) {
			t.Errorf("Split(%q) = %q, %v; want %q", list, got, err, want)
		}
	}
}
