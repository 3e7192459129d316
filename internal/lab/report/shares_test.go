package report

import (
	"bytes"
	"os"
	"strings"
	"testing"

	"github.com/conchlock/conch/internal/trace"
)

// A report of a run in which several are inside together says so, and whom the others had to wait for.
func TestReportOfShares(t *testing.T) {
	log, err := os.ReadFile("spacetime/testdata/shares.ndjson")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for _, name := range []string{"a", "b", "c", "d"} {
		var own []byte
		for line := range bytes.Lines(log) {
			if bytes.Contains(line, []byte(`"peer":"`+name+`"`)) {
				own = append(own, line...)
			}
		}
		put(t, dir, name+trace.Suffix, own)
	}
	said := text(compose(t, options(), dir).Blocks)
	for _, want := range []string{
		"No lock had more holders than it has room for",
		"b entered second because there was room beside a (fencing token 1, shared).",
		"c entered third because a was inside when it asked (fencing token 1, shared)",
		"a entered eighth because c was inside when it asked (fencing token 6, 1 of 3 parts)",
		"until it let others in beside it",
		"| 8 (1 of 3 parts) |",
	} {
		if !strings.Contains(said, want) {
			t.Errorf("it does not say %q:\n%s", want, said)
		}
	}
}
