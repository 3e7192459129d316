package main

import (
	"debug/buildinfo"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"
)

// The files of a release are the same wherever they are made, and work. A commit without a tag is
// released on this system: it has the files of this checkout.
func TestRelease(t *testing.T) {
	here := order{targets: []target{{runtime.GOOS, runtime.GOARCH}}}
	root, dir := checkout(t), filepath.Join(t.TempDir(), "dist")
	if err := release(root, dir, here); err != nil {
		t.Fatal(err)
	}
	if err := release(root, dir, here); err == nil || !strings.Contains(err.Error(), "earlier release") {
		t.Errorf("over an earlier release: %v", err)
	}

	t.Run("Again", func(t *testing.T) {
		again := filepath.Join(t.TempDir(), "dist")
		if err := release(checkout(t), again, here); err != nil {
			t.Fatal(err)
		}
		if first, second := read(t, dir, "checksums.txt"), read(t, again, "checksums.txt"); first != second {
			t.Errorf("the second release of a commit differs:\n%s\n%s", first, second)
		}
	})
	name := "conch_1.2.3_" + runtime.GOOS + "_" + runtime.GOARCH
	t.Run("Tarball", func(t *testing.T) {
		run(t, dir, "sha256sum", "--check", "--strict", "checksums.txt")
		to := t.TempDir()
		run(t, to, "tar", "-xzf", filepath.Join(dir, name+".tar.gz"))
		to = filepath.Join(to, name)
		checkProgram(t, filepath.Join(to, "conch"), filepath.Join(to, "man"), filepath.Join(to, "completions/conch.bash"), filepath.Join(to, "LICENSES.txt"))
	})
	if runtime.GOOS == "linux" {
		t.Run("Debian", func(t *testing.T) { testDebian(t, root, dir, name+".tar.gz") })
	}
}

// checkout makes a repository with the files of this one, in one commit that is version 1.2.3.
func checkout(t *testing.T) string {
	t.Helper()
	return checkoutAs(t, "1.2.3")
}

func checkoutAs(t *testing.T, number string) string {
	t.Helper()
	root := t.TempDir()
	files := exec.Command("git", "-c", "safe.directory=*", "ls-files", "-z", "--cached", "--others", "--exclude-standard")
	files.Dir = "../.."
	list, err := files.Output()
	if err != nil {
		t.Fatalf("git ls-files: %v", err)
	}
	for name := range strings.SplitSeq(strings.TrimRight(string(list), "\x00"), "\x00") {
		text, err := os.ReadFile(filepath.Join("../..", name))
		if os.IsNotExist(err) {
			continue // it was removed, and that is not committed yet
		}
		if err != nil {
			t.Fatal(err)
		}
		if name == commandFile || name == wheelFile || name == npmFile {
			text = []byte(strings.Replace(string(text), `"`+ownNumber(t)+`"`, `"`+number+`"`, 1))
		}
		to := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(to, text, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	commit(t, root)
	return root
}

// commit commits all files in a directory, which need not be a repository yet.
func commit(t *testing.T, root string) {
	t.Helper()
	date := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC).Format(time.RFC3339)
	t.Setenv("GIT_AUTHOR_DATE", date)
	t.Setenv("GIT_COMMITTER_DATE", date)
	run(t, root, "git", "init", "--quiet")
	run(t, root, "git", "add", "--all")
	run(t, root, "git", "-c", "user.name=Conch", "-c", "user.email=conch@example.org", "commit", "--quiet", "--allow-empty", "--message", "Release")
}

// checkProgram uses the program, and looks at what came with it.
func checkProgram(t *testing.T, program, manual, completion, licenses string) {
	t.Helper()
	if said := run(t, "", program, "version"); !strings.HasPrefix(said, "conch v1.2.3, go") {
		t.Errorf("conch version says %q", said)
	}
	if said := run(t, t.TempDir(), program, "demo", "--entries", "1", "--dir", "run"); !strings.Contains(said, "Verdict: sound") {
		t.Errorf("the demo says:\n%s", said)
	}
	run(t, "", "bash", "-n", completion)
	for page, want := range map[string]string{
		"conch.1":           `"Conch v1.2.3"`,
		"conch-peer.1":      "/run/conch/conch.sock",
		"conch-tls-issue.1": ".SH NAME\nconch-tls-issue - Issue certificates",
	} {
		if text := read(t, manual, page); !strings.Contains(text, want) {
			t.Errorf("%s has no %q:\n%s", page, want, text)
		}
	}
	info, err := buildinfo.ReadFile(program)
	if err != nil {
		t.Fatal(err)
	}
	text := read(t, "", licenses)
	for _, linked := range info.Deps {
		if !strings.Contains(text, "\n"+linked.Path+" "+linked.Version+"\n") {
			t.Errorf("the licence of %s is missing", linked.Path)
		}
	}
}

// run runs a command that has to succeed, and returns what it prints.
func run(t *testing.T, dir, name string, args ...string) string {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s %q: %v\n%s", name, args, err, out)
	}
	return string(out)
}

func read(t *testing.T, dir, name string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if _, err := os.Stat(path + ".gz"); err == nil { // Debian compresses documents.
		return run(t, "", "gzip", "-dc", path+".gz")
	}
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
