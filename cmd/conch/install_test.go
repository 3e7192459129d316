package main

import (
	"archive/zip"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/text/release"
)

const modulePath = "github.com/conchlock/conch"

// installVersion is newer than any other, so that @latest is this one. It is new each time: Go
// takes for granted that a version does not change.
var installVersion = fmt.Sprintf("v0.999999.%d", time.Now().Unix())

// What the README says about a first use works outside of a checkout: go install and go run
// of the command, and its program in a module of its own.
func TestInstall(t *testing.T) {
	longtest.SkipUnlessDeep(t)
	dir := t.TempDir()
	cache, err := exec.Command("go", "env", "GOMODCACHE").Output()
	if err != nil {
		t.Fatal(err)
	}
	modules := strings.TrimSpace(string(cache))
	writeProxy(t, filepath.Join(dir, "proxy"))
	t.Cleanup(func() { forget(modules) })
	run := func(in string, command ...string) string {
		t.Helper()
		cmd := exec.Command(command[0], command[1:]...)
		cmd.Dir = in
		cmd.Env = append(os.Environ(), "GOBIN="+dir, "GOSUMDB=off", "GOWORK=off", "GOFLAGS=-modcacherw",
			"GOPROXY=file://"+filepath.ToSlash(filepath.Join(dir, "proxy"))+",file://"+filepath.ToSlash(filepath.Join(modules, "cache/download")))
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%v: %v\n%s", command, err, out)
		}
		return string(out)
	}

	run(dir, "go", "install", modulePath+"/cmd/conch@latest")
	conch := filepath.Join(dir, "conch")
	if runtime.GOOS == "windows" {
		conch += ".exe"
	}
	for _, version := range []string{run(dir, conch, "version"), run(dir, conch, "--version"), run(dir, "go", "run", modulePath+"/cmd/conch@latest", "version")} {
		if !strings.Contains(version, "conch v"+release.Number+", go") || !strings.Contains(version, ", commit "+installVersion) {
			t.Errorf("the version is %q", version)
		}
	}
	if out := run(dir, conch, "demo", "--dir", filepath.Join(dir, "run")); !strings.Contains(out, "Verdict: sound.") {
		t.Errorf("the demo says\n%s", out)
	}

	page, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	_, addr := conchtest.Alone(t)
	t.Setenv("CONCH_ADDR", addr)
	program := regexp.MustCompile("(?ms)^```go\n(.*?)^```$").FindSubmatch(page)[1]
	mine := filepath.Join(dir, "mine")
	if err := os.Mkdir(mine, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(mine, "main.go"), program, 0o600); err != nil {
		t.Fatal(err)
	}
	run(mine, "go", "mod", "init", "example.org/mine")
	if page, err = os.ReadFile("../../docs/go.md"); err != nil {
		t.Fatal(err)
	}
	run(mine, strings.Fields(goGet.FindString(string(page)))...)
	if out := run(mine, "go", "run", "."); !strings.Contains(out, "nobody else is inside") {
		t.Errorf("the README's program says\n%s", out)
	}
	run(mine, "go", "list", "-mod=mod", "-deps", modulePath+"/conchtest", modulePath+"/serve") // That page imports these, too.
}

// The manual's go get adds no module that a client does not need.
func TestManualGetsOnlyTheClient(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/go.md")
	if err != nil {
		t.Fatal(err)
	}
	if got, want := string(goGet.Find(page)), "go get "+modulePath+"/client"; got != want {
		t.Errorf("the manual says %q, want %q", got, want)
	}
}

// goGet finds the command that adds the library to a module.
var goGet = regexp.MustCompile(`(?m)^go get .*`)

// writeProxy makes a module proxy that has this module, as it is here.
func writeProxy(t *testing.T, dir string) {
	t.Helper()
	at := filepath.Join(dir, modulePath, "@v")
	if err := os.MkdirAll(at, 0o700); err != nil {
		t.Fatal(err)
	}
	mod, err := os.ReadFile("../../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{
		"list": installVersion + "\n", installVersion + ".mod": string(mod),
		installVersion + ".info": fmt.Sprintf(`{"Version": %q, "Time": "2026-01-01T00:00:00Z"}`, installVersion),
	} {
		if err := os.WriteFile(filepath.Join(at, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	f, err := os.Create(filepath.Join(at, installVersion+".zip"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	z := zip.NewWriter(f)
	root := os.DirFS("../..")
	err = fs.WalkDir(root, ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() {
			_, nested := fs.Stat(root, path+"/go.mod")
			if path != "." && (nested == nil || path == ".git" || path == "runs") {
				return fs.SkipDir
			}
			return nil
		}
		if !d.Type().IsRegular() {
			return nil
		}
		from, err := root.Open(path)
		if err != nil {
			return err
		}
		defer from.Close()
		to, err := z.Create(modulePath + "@" + installVersion + "/" + path)
		if err == nil {
			_, err = io.Copy(to, from)
		}
		return err
	})
	if err == nil {
		err = z.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
}

// forget takes the version out of the cache of modules, which others use.
func forget(modules string) {
	os.RemoveAll(filepath.Join(modules, modulePath+"@"+installVersion))
	files, _ := filepath.Glob(filepath.Join(modules, "cache/download", modulePath, "@v", installVersion+".*"))
	for _, f := range files {
		os.Remove(f)
	}
}
