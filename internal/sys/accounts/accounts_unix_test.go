//go:build unix

package accounts

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// directory gives the machine accounts that only getent and id know. It returns the file in
// which getent notes each question.
func directory(t *testing.T) (questions string) {
	t.Helper()
	dir := t.TempDir()
	for name, script := range map[string]string{
		"getent": `echo "$*" >>"$0.log"
			case "$*" in
			"passwd ldap-anna" | "passwd 1700001") echo 'ldap-anna:*:1700001:1700002:Anna:/home/anna:/bin/sh' ;;
			"group domain users" | "group 1700002") echo 'domain users:*:1700002:ldap-anna' ;;
			"group garbled") echo 'garbled:*:none:' ;;
			"group broken") exit 1 ;;
			*) exit 2 ;;
			esac`,
		"id": `[ "$*" = "-G -- ldap-anna" ] && echo 1700002 1700003`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte("#!/bin/sh\n"+script+"\n"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	t.Setenv("PATH", dir)
	names.Clear()
	return filepath.Join(dir, "getent.log")
}

func TestDirectory(t *testing.T) {
	directory(t)
	for _, c := range []struct {
		kind     Kind
		name, id string
	}{{User, "root", "0"}, {User, "ldap-anna", "1700001"}, {Group, "domain users", "1700002"}} {
		if id, err := ID(c.kind, c.name); id != c.id || err != nil {
			t.Errorf("the number of %s is %q, %v", c.name, id, err)
		}
		if name := Name(c.kind, c.id); name != c.name {
			t.Errorf("the name of %s is %q", c.id, name)
		}
	}
	if groups, err := Groups("1700001"); !slices.Equal(groups, []string{"1700002", "1700003"}) || err != nil {
		t.Errorf("the groups are %q, %v", groups, err)
	}
}

// A directory that fails is not taken for one that lacks the account.
func TestUnknownOrFailed(t *testing.T) {
	directory(t)
	for name, unknown := range map[string]bool{"ldap-anna": true, "--help": true, "garbled": false, "broken": false} {
		if id, err := ID(Group, name); err == nil || errors.Is(err, ErrUnknown) != unknown {
			t.Errorf("group %s: %q, %v", name, id, err)
		}
	}
}

// A program that is refused again and again does not make the peer start a process each time.
func TestNameIsRemembered(t *testing.T) {
	questions := directory(t)
	for range 10 {
		if known, unknown := Name(User, "1700001"), Name(User, "1700009"); known != "ldap-anna" || unknown != "" {
			t.Fatalf("the names are %q and %q", known, unknown)
		}
	}
	if asked, err := os.ReadFile(questions); err != nil || strings.Count(string(asked), "\n") != 2 {
		t.Errorf("getent was asked %q, %v", asked, err)
	}
}

func TestWithoutPrograms(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	if _, err := ID(User, "ldap-anna"); !errors.Is(err, ErrUnknown) {
		t.Errorf("a user of a directory: %v", err)
	}
	if groups, err := Groups("0"); !slices.Contains(groups, "0") || err != nil {
		t.Errorf("the groups of root are %q, %v", groups, err)
	}
}
