//go:build linux

package archtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
)

// A part that no level lists would never run.
func TestChecksListAllParts(t *testing.T) {
	needPrograms(t, "bash")
	for _, script := range []string{".ci/run", ".ci/deep"} {
		code, err := os.ReadFile(filepath.Join("../..", script))
		if err != nil {
			t.Fatal(err)
		}
		var listed []string
		for line := range strings.Lines(output(t, "../..", nil, "bash", script, "--list")) {
			_, parts, _ := strings.Cut(line, ":")
			listed = append(listed, strings.Fields(parts)...)
		}
		slices.Sort(listed)
		if defined := sortedMatches(`(?m)^part_(\S+)\(\)`, code); len(defined) == 0 || !slices.Equal(listed, defined) {
			t.Errorf("%s lists %v, but has the parts %v", script, listed, defined)
		}
	}
}

const standInChecks = `#!/usr/bin/env bash
set -euo pipefail
source .ci/lib.sh
part_lint() { echo "ran lint"; }
part_slow() { echo "ran slow"; ${ALSO:-}; }
part_test() { echo "ran test" >"$logs/test"; }
usual="lint test" more=slow computing=lint
main "$@"
`

func TestChecksResume(t *testing.T) {
	longtest.Skip(t)
	needPrograms(t, "bash", "git", "go", "renice")
	dir := t.TempDir()
	if err := os.CopyFS(filepath.Join(dir, ".ci"), os.DirFS("../../.ci")); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "run"), []byte(standInChecks), 0o755); err != nil {
		t.Fatal(err)
	}
	env := []string{"PATH=" + os.Getenv("PATH"), "XDG_CACHE_HOME=" + t.TempDir(), "HOME=" + os.Getenv("HOME"), "GIT_CONFIG_GLOBAL=/dev/null"}
	const commit = "git add . && git -c user.name=test -c user.email=test@example.org commit -qm test && "
	for _, step := range []struct {
		command, ran, skipped string
		status                int
	}{
		{"./run --resume", "lint test", "", 0},
		{"git init -q && " + commit + "./run --resume", "lint test", "", 0},
		{"./run", "lint test", "", 0},
		{"./run --resume lint more test", "slow", "lint test", 0},
		{"ALSO=false ./run more lint", "lint slow", "", 1},
		{"./run more lint --resume", "slow", "lint", 0},
		{"CONCH_EFFORT=2 ./run --resume more", "slow", "", 0},
		{"ALSO='touch new' ./run more", "slow", "", 0},
		{"rm new && ./run --resume more", "slow", "", 0},
		{"touch new && ./run --resume", "lint test", "", 0},
		{commit + "./run --resume", "lint test", "", 0},
		{"./run --list", "", "", 0},
		{"./run lint typo", "", "", 64},
	} {
		cmd := exec.CommandContext(t.Context(), "bash", "-c", step.command)
		cmd.Dir, cmd.Env = dir, env
		out, err := cmd.CombinedOutput()
		_, summary, _ := strings.Cut(string(out), "=== times")
		ran := strings.Join(sortedMatches(`(?m)^ran (\w+)`, out), " ")
		skipped := strings.Join(sortedMatches(`(\w+): skipped`, []byte(summary)), " ")
		if ran != step.ran || skipped != step.skipped || cmd.ProcessState.ExitCode() != step.status {
			t.Fatalf("ran %q, skipped %q and ended with %v; want %+v:\n%s", ran, skipped, err, step, out)
		}
		if strings.Contains(ran, "test") && !strings.HasSuffix(summary, "ran test\n") {
			t.Errorf("%s: the output of the tests does not end the log:\n%s", step.command, out)
		}
	}
}

// sortedMatches returns the first group of each match.
func sortedMatches(pattern string, text []byte) (list []string) {
	for _, match := range regexp.MustCompile(pattern).FindAllSubmatch(text, -1) {
		list = append(list, string(match[1]))
	}
	slices.Sort(list)
	return list
}

func needPrograms(t *testing.T, programs ...string) {
	t.Helper()
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip(err)
		}
	}
}
