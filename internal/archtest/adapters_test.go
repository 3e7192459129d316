package archtest

import (
	"cmp"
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

// requirement matches the version of the main module in a go.mod. The groups are the version and, for
// a pseudo-version, its time and its commit.
var requirement = regexp.MustCompile(`(?m)^\t` + regexp.QuoteMeta(mainModule) + ` (\S+?(?:(\d{14})-([0-9a-f]{12}))?)\r?$`)

// required returns the version of the main module that a go.mod requires, and the revision of git for it.
// The stamp is the time in a pseudo-version, and empty for a tag.
func required(t *testing.T, file string) (version, stamp, revision string) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	m := requirement.FindStringSubmatch(string(text))
	if m == nil {
		t.Fatalf("%s does not require %s", file, mainModule)
	}
	return m[1], m[2], cmp.Or(m[3], "refs/tags/"+m[1])
}

// Whoever gets an adapter also gets the version of the main module that the adapter requires. That
// must not be older than the latest release, or new users begin with faults that have been fixed.
// The parent of a release's commit is enough, because that commit only sets this requirement.
func TestAdaptersRequireTheLatestRelease(t *testing.T) {
	files := adapters(t)
	page, err := os.ReadFile("../../docs/upgrade.md")
	if err != nil {
		t.Fatal(err)
	}
	latest := regexp.MustCompile(`(?m)^\| (\d+\.\d+[.\d]*) \| ([0-9a-f]{7,}) \|`).FindStringSubmatch(string(page))
	if latest == nil {
		t.Fatal("docs/upgrade.md has no table of releases")
	}
	number, commit := latest[1], latest[2]

	for _, file := range files {
		version, _, revision := required(t, file)
		includesRelease := exec.CommandContext(t.Context(), "git", "--git-dir=../../.git", "merge-base", "--is-ancestor", commit+"^", revision)
		if out, err := includesRelease.CombinedOutput(); err != nil {
			t.Errorf("%s requires %s, which does not include release %s: require the commit %s or its tag. %s", file, version, number, commit, out)
		}
	}
}

// The go command ignores the replace directives of a dependency. So an adapter must require a
// version of the main module that exists: a tag, or a commit of this history with its time.
// A branch may still be rebased, so this is checked before a release.
func TestAdaptersRequireARealVersion(t *testing.T) {
	longtest.SkipUnlessDeep(t)
	for _, file := range adapters(t) {
		version, stamp, commit := required(t, file)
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
