package archtest

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
)

const mainModule = "github.com/conchlock/conch"

// output runs a command that must succeed. Env is added to its environment.
func output(t *testing.T, dir string, env []string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), env...)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return strings.TrimSpace(string(out))
}

// adapters returns the go.mod files of the adapters, in a clone that has its whole history.
func adapters(t *testing.T) []string {
	t.Helper()
	if out, err := exec.Command("git", "--git-dir=../../.git", "rev-parse", "--is-shallow-repository").Output(); err != nil || string(out) != "false\n" {
		t.Skip("this copy does not have the whole history")
	}
	files, err := filepath.Glob("../../adapters/*/go.mod")
	if err != nil || len(files) == 0 {
		t.Fatalf("no adapters: %v", err)
	}
	return files
}

// The go command ignores the replace directives of a dependency. So an adapter must require a
// version of the main module that exists: a tag, or a commit of this history with its time.
// A branch may still be rebased, so this is checked before a release.
func TestAdaptersRequireARealVersion(t *testing.T) {
	longtest.SkipUnlessDeep(t)
	required := regexp.MustCompile(`(?m)^\t` + regexp.QuoteMeta(mainModule) + ` (\S+?(?:(\d{14})-([0-9a-f]{12}))?)$`)
	for _, file := range adapters(t) {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		m := required.FindStringSubmatch(string(text))
		if m == nil {
			t.Fatalf("%s does not require %s", file, mainModule)
		}
		version, stamp, commit := m[1], m[2], m[3]
		if commit == "" {
			commit = "refs/tags/" + version
		}
		output(t, ".", nil, "git", "merge-base", "--is-ancestor", commit, "HEAD")
		at := output(t, ".", []string{"TZ=UTC"}, "git", "log", "-1", "--no-show-signature", "--format=%cd", "--date=format-local:%Y%m%d%H%M%S", commit)
		if stamp != "" && at != stamp {
			t.Errorf("%s requires %s, but that commit is of %s", file, version, at)
		}
	}
}

// A module outside the repository gets each committed adapter, and builds it with the version of
// the main module that it requires. The address of the repository leads to a local clone.
func TestAdaptersFromOutside(t *testing.T) {
	longtest.SkipUnlessDeep(t)
	files, tmp := adapters(t), t.TempDir()
	clone := filepath.Join(tmp, "conch.git")
	output(t, "../..", nil, "git", "clone", "--quiet", "--bare", ".", clone)
	downloads := filepath.Join(output(t, ".", nil, "go", "env", "GOMODCACHE"), "cache", "download")
	env := []string{
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://" + clone + ".insteadOf", "GIT_CONFIG_VALUE_0=https://" + mainModule,
		"GIT_ALLOW_PROTOCOL=file", "GOPRIVATE=" + mainModule, "GOWORK=off", "GOFLAGS=-modcacherw -trimpath",
		"GOMODCACHE=" + filepath.Join(tmp, "mod"), "GOPROXY=file://" + downloads + "," + output(t, ".", nil, "go", "env", "GOPROXY"),
	}
	for _, file := range files {
		name := filepath.Base(filepath.Dir(file))
		t.Run(name, func(t *testing.T) {
			dir, adapter := t.TempDir(), mainModule+"/adapters/"+name
			output(t, dir, env, "go", "mod", "init", "example.org/user")
			output(t, dir, env, "go", "get", adapter+"@latest")
			output(t, dir, env, "go", "build", adapter)
		})
	}
}
