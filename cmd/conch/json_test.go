package main

import (
	"encoding/json"
	"runtime"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/exit"
)

// No help shows a default without a value.
func TestHelpHasNoEmptyDefault(t *testing.T) {
	t.Parallel()
	walk(rootCommand(), func(cmd *cobra.Command) {
		for line := range strings.Lines(cmd.Flags().FlagUsages()) {
			if strings.Contains(line, "(default )") {
				t.Errorf("%s: %s", cmd.CommandPath(), line)
			}
		}
	})
}

func TestVersionJSON(t *testing.T) {
	t.Parallel()
	code, out, stderr := runConch(t, "version", "--json")
	var got struct{ Version, Go, Commit string }
	if err := json.Unmarshal([]byte(out), &got); err != nil || code != exit.OK || got.Go != runtime.Version() || version() != got.Version+", "+got.Go+", commit "+got.Commit {
		t.Errorf("exit %d, %v: %s%s", code, err, out, stderr)
	}
}
