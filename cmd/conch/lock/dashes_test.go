package lock

import (
	"slices"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/exit"
)

// No peer is there, so any other exit code shows that the command has got past its arguments.
func TestShellFlagRefusesWordsThatNeedQuotes(t *testing.T) {
	t.Parallel()
	for _, start := range []string{"lock x", "lock x --once 1", "lead x"} {
		for word, quoted := range map[string]string{"report 2026": "'report 2026'", "*": "'*'", "$HOME": "'$HOME'", "a;b": "'a;b'", "": "''"} {
			args := slices.Concat(strings.Fields(start), []string{"--addr", "unix:nowhere", "-c", "--", "echo", word})
			code, _, said := runConch(t, args...)
			if code != exit.Misused || !strings.Contains(said, quoted+" would lose its quotes") {
				t.Errorf("%q: exit %d, %s", args, code, said)
			}
		}
	}
}
