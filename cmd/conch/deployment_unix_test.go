//go:build unix

package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
)

// The script in docs/lock.md repairs after a deployment that has died or failed, and after no other.
func TestRecipeDeployment(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	page, err := os.ReadFile("../../docs/lock.md")
	if err != nil {
		t.Fatal(err)
	}
	block := regexp.MustCompile("(?s)<!-- recipe deployment -->\n```sh\n(.*?)```").FindSubmatch(page)
	if block == nil {
		t.Fatal("docs/lock.md has no recipe for a deployment")
	}

	dir := t.TempDir()
	for name, text := range map[string]string{
		"deploy.sh":  string(block[1]),
		"repair.sh":  "#!/bin/sh\necho repair $1 >>steps\n",
		"install.sh": "#!/bin/sh\necho install $1 >>steps\ncase $1 in dies) kill -9 $PPID ;; fails) exit 1 ;; esac\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}

	shell := shellAtB(t)
	shell("cd '" + dir + "'")
	for _, version := range []string{"1", "dies", "fails", "2", "3"} {
		t.Log(shell("conch lock deploy -- ./deploy.sh " + version))
	}

	const want = "install 1, install dies, repair dies, install fails, repair fails, install 2, install 3"
	if got := strings.ReplaceAll(strings.TrimSpace(shell("cat steps")), "\n", ", "); got != want {
		t.Errorf("got the steps\n%s\nwant\n%s", got, want)
	}
}
