package settings

import (
	"strings"
	"testing"
)

// What an environment tells stays short, whoever hands it on.
func TestLockEnvironmentBounded(t *testing.T) {
	t.Setenv(HeldByEnv, strings.Repeat("1 1 x\n", maxAround-1)+"1 1 x")
	got := WithLines(HeldByEnv, []string{"2 2 y"})
	if n := strings.Count(got, "\n") + 1; n != maxAround || !strings.HasSuffix(got, "\n2 2 y") {
		t.Errorf("%d lines, the last ones of %q", n, got)
	}
	t.Setenv(HeldByEnv, "")
	if got := WithLines(HeldByEnv, []string{"2 2 y"}); got != HeldByEnv+"=2 2 y" {
		t.Errorf("the first one: %q", got)
	}
}
