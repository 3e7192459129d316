package outfile

import (
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/overlay"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func write(t *testing.T, path, text string) {
	t.Helper()
	f, err := Create(path, 0o600)
	must(t, err)
	_, err = io.WriteString(f, text)
	must(t, err)
	must(t, f.Commit())
}

func wantText(t *testing.T, path, want string) {
	t.Helper()
	if got, err := os.ReadFile(path); string(got) != want {
		t.Errorf("%s has %q (%v), want %q", path, got, err, want)
	}
}

func TestLinksAreFollowed(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, os.MkdirAll("storage/daily", 0o700))
	must(t, os.Symlink("storage/daily", "daily"))
	must(t, os.Symlink("../saved", "daily/last")) // That is storage/saved.
	must(t, os.Symlink("daily/last", "latest"))
	for _, text := range []string{"the first creates the file", "the second replaces it"} {
		write(t, "latest", text)
		wantText(t, "storage/saved", text)
	}
	f, err := Create("latest", 0o600)
	must(t, err)
	f.Discard()
	wantText(t, "latest", "the second replaces it")
	if left, _ := filepath.Glob("storage/.conch*"); left != nil {
		t.Errorf("temporary files are left: %v", left)
	}

	must(t, os.Symlink("loop", "loop"))
	must(t, os.Symlink("unmounted/saved", "broken"))
	for _, path := range []string{"loop", "broken", "storage", "missing/", ""} {
		if _, err := Create(path, 0o600); err == nil {
			t.Errorf("%s can be written", path)
		}
	}
}

// The text of a link in /proc may be no path to its directory, as for the root of a container. Here
// it is too long.
func TestDirectoryIsLeftToTheKernel(t *testing.T) {
	root, err := os.OpenRoot(t.TempDir())
	must(t, err)
	defer root.Close()
	deep := strings.Repeat(strings.Repeat("d", 250)+"/", 17)
	must(t, root.MkdirAll(deep, 0o700))
	dir, err := root.Open(deep)
	must(t, err)
	defer dir.Close()
	path := fmt.Sprintf("/proc/self/fd/%d/saved", dir.Fd())
	write(t, path, "text")
	wantText(t, path, "text")
}

// The kernel's check in Create is not enough, because the link may appear after it.
func TestLinkOfAnotherUserInSharedDirectory(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give links away")
	}
	t.Chdir(t.TempDir())
	must(t, os.Chmod(".", fs.ModeSticky|0o777))
	must(t, os.Symlink("target", "own"))
	must(t, os.Symlink("target", "foreign"))
	must(t, os.Lchown("foreign", 4321, 4321))
	if target, err := resolve("foreign"); err == nil {
		t.Errorf("the link is followed to %s", target)
	}
	write(t, "own", "text")
	wantText(t, "target", "text")
}

func TestDescriptorKeepsItsContent(t *testing.T) {
	dir := t.TempDir()
	archive, err := os.Create(filepath.Join(dir, "archive"))
	must(t, err)
	defer archive.Close()
	_, err = archive.WriteString("earlier, ")
	must(t, err)
	must(t, os.Symlink(fmt.Sprint("/dev/fd/", archive.Fd()), filepath.Join(dir, "link")))
	write(t, filepath.Join(dir, "link"), "later")
	wantText(t, archive.Name(), "earlier, later")
}

// The output lands between what the shell writes to the same file before and after it.
func TestStandardOutputSharesItsOffset(t *testing.T) {
	const linkEnv = "CONCH_TEST_STDOUT"
	if link := os.Getenv(linkEnv); link != "" {
		write(t, link, "middle\n")
		os.Exit(0)
	}
	dir := t.TempDir()
	must(t, os.Symlink("/proc/self/fd/1", filepath.Join(dir, "stdout"))) // It is like /dev/stdout, which a fault would replace.
	shell := exec.Command("sh", "-c", `{ echo first; "$0" -test.run "^$1$"; echo last; } >archive`, os.Args[0], t.Name())
	shell.Dir, shell.Env = dir, append(os.Environ(), linkEnv+"=stdout")
	must(t, shell.Run())
	wantText(t, filepath.Join(dir, "archive"), "first\nmiddle\nlast\n")
}

func TestLinksAreNotGivenAway(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give files away")
	}
	t.Chdir(t.TempDir())
	for _, name := range []string{"plain", "linked", "pointed-at"} {
		must(t, os.WriteFile(name, nil, 0o600))
	}
	must(t, os.Link("linked", "hard"))
	must(t, os.Symlink("pointed-at", "soft"))
	for name, want := range map[string]int{"plain": 4321, "hard": 0, "soft": 0} {
		must(t, Owner{4321, 4321}.Give(name))
		if got := OwnerOf(name).UID; got != want {
			t.Errorf("%s belongs to %d, want %d", name, got, want)
		}
	}
}

func TestMistakes(t *testing.T) {
	for _, m := range []struct{ what, test, in, old, new string }{
		{"a link is replaced", "LinksAreFollowed", "Create", "createBeside(target,", "createBeside(path,"},
		{"the file behind a descriptor is replaced", "DescriptorKeepsItsContent", "resolve", "err == nil && descriptors", "err != nil && descriptors"},
		{"the file behind a descriptor is overwritten", "DescriptorKeepsItsContent", "Create", "|appendTo(info)", ""},
	} {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{In: m.in, Old: m.old, New: m.new}, "^Test"+m.test+"$", "1m")
	}
}
