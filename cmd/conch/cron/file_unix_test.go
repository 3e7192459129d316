//go:build unix

package cron

import (
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

// plant creates an executable file and its directories.
func plant(t *testing.T, path, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
}

func TestUnreadableFilesAreRefused(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := syscall.Mkfifo("fifo", 0o600); err != nil {
		t.Fatal(err)
	}
	plant(t, "large", strings.Repeat("#\n", 1<<20))
	for path, want := range map[string]string{
		"fifo": "not a regular file", ".": "not a regular file", "missing": "no such file", "large": "larger than 1 MiB",
	} {
		text, err := readFile(path)
		if err == nil {
			_, err = parseFile("shop", path, text)
		}
		if got := fmt.Sprint(err); !strings.Contains(got, want) || !strings.Contains(got, path) {
			t.Errorf("%s: got %v, want %s", path, err, want)
		}
	}
}

func TestUserColumnWithRealAccounts(t *testing.T) {
	me, err := user.Current()
	if err != nil {
		t.Skip(err)
	}
	other := "root"
	if me.Username == other {
		other = "nobody"
	}
	t.Chdir(t.TempDir())
	check := func(first, want string) {
		t.Helper()
		f, err := parseFile("shop", "tab", []byte("CRON_TZ=UTC\nPATH=.\n@daily "+first+" report"))
		got := fmt.Sprint(err)
		if err == nil {
			got = "runs " + f.Jobs[0].Command
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", first, got, want)
		}
	}
	check(me.Username, "runs report")
	check(other, "is for the user "+other)
	plant(t, me.Username, "")
	plant(t, other, "")
	check(me.Username, "the user or a program")
	check(other, "runs "+other+" report")
}

func TestLocalZone(t *testing.T) {
	for _, value := range []string{"Asia/Tokyo", ":Asia/Tokyo", ":/usr/share/zoneinfo/Asia/Tokyo"} {
		if got := localZone(value); got != "Asia/Tokyo" {
			t.Errorf("TZ=%s: got %q", value, got)
		}
	}
}

func TestFilesThatCronReads(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, path := range []string{"etc/cron.d/shop", "var/spool/cron/crontabs/app", "srv/blog", "srv/copy"} {
		plant(t, path, "@daily true\n")
	}
	for link, target := range map[string]string{"etc/cron.d/blog": "../../srv/blog", "srv/shop": "../etc/cron.d/shop"} {
		if err := os.Symlink(target, link); err != nil {
			t.Fatal(err)
		}
	}
	plant(t, "run/crond.pid", "7\n")
	for path, want := range map[string]string{
		"etc/cron.d/shop": "etc/cron.d/shop", "var/spool/cron/crontabs/app": "var/spool/cron/crontabs/app",
		"srv/shop": "etc/cron.d/shop", "srv/blog": "etc/cron.d/blog", "srv/copy": "",
	} {
		plant(t, "proc/7/comm", "cron\n")
		if got := cronReadsAs(".", path); got != want {
			t.Errorf("cron reads %s as %q, want %q", path, got, want)
		}
		plant(t, "proc/7/comm", "nginx\n")
		if got := cronReadsAs(".", path); got != "" {
			t.Errorf("a cron that has ended reads %s", got)
		}
	}
}
