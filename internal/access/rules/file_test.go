package rules

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/internal/testkit/system"
)

// followed is a file of rules that is followed, in a time of its own.
type followed struct {
	t    *testing.T
	path string
	file *File
	mu   sync.Mutex // for said
	said []string
}

func follow(t *testing.T, text string, lookup Lookup) *followed {
	t.Helper()
	f := &followed{t: t, path: filepath.Join(t.TempDir(), "rules.toml")}
	f.write(text)
	file, warnings, err := Open(f.path, lookup, Proofs{Socket: true})
	if err != nil || len(warnings) > 0 {
		t.Fatalf("%v, %q", err, warnings)
	}
	f.file = file
	file.Follow(func(text string) {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.said = append(f.said, text)
	})
	return f
}

func (f *followed) write(text string) {
	f.t.Helper()
	if err := os.WriteFile(f.path, []byte(text), 0o600); err != nil {
		f.t.Fatal(err)
	}
}

// expect wants anna to be allowed a lock, and nothing to be told but that.
func (f *followed) expect(lock string, said ...string) {
	f.t.Helper()
	synctest.Wait()
	if !f.file.Rules().Allowed(anna, Take, lock) {
		f.t.Errorf("no rule allows %s", lock)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.said) != len(said) {
		f.t.Fatalf("told %q, want %q", f.said, said)
	}
	for i, want := range said {
		if !strings.Contains(f.said[i], want) {
			f.t.Errorf("told %q, want %q", f.said[i], want)
		}
	}
	f.said = nil
}

const ruleX = "[[rule]]\nwho = \"user:anna\"\nlocks = \"x\"\nmay = \"take\"\n"

// A changed file comes into force; a wrong one, or none, leaves the old rules in force and
// is told once.
func TestFollow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := follow(t, ruleX, machine)
		defer f.file.Close()
		time.Sleep(time.Hour)
		f.expect("x")

		f.write(strings.Replace(ruleX, `"x"`, `"y"`, 1))
		time.Sleep(2 * lookTime)
		f.expect("y", "are in force")

		f.write("[[rule]]\nwho = \"user:anna\"\nlocks = \"y*y\"\nmay = \"take\"\n")
		time.Sleep(time.Hour)
		f.expect("y", "the old ones stay in force: "+f.path+":1: locks")

		if err := os.Remove(f.path); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour)
		f.expect("y", system.NoFile())

		f.write(ruleX + ruleX)
		time.Sleep(2 * lookTime)
		f.expect("x", "are in force", "changes nothing")
	})
}

// Removing the last rule shuts everybody out, now and after a restart.
func TestLastRuleRemoved(t *testing.T) {
	for _, left := range []string{"", "# " + strings.ReplaceAll(ruleX, "\n", "\n# ")} {
		synctest.Test(t, func(t *testing.T) {
			f := follow(t, ruleX, machine)
			f.write(left)
			time.Sleep(3 * lookTime)
			f.file.Close()
			if s := f.file.Rules(); s.Allowed(anna, Take, "x") || s.Named(anna) {
				t.Errorf("the rule is still in force with %q", left)
			}
			if said := strings.Join(f.said, "\n"); !strings.Contains(said, "nobody may do anything") {
				t.Errorf("told %q", said)
			}
			again, warnings, err := Open(f.path, machine, Proofs{Socket: true})
			if err != nil || len(warnings) != 1 || again.Rules().Named(anna) {
				t.Errorf("after a restart: %v, %q", err, warnings)
			}
		})
	}
}

// Half a file is right, too, if it ends between two rules. It does not come into force.
func TestHalfWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		other := "[[rule]]\nwho = \"user:backup\"\nlocks = \"*\"\nmay = \"see\"\n"
		f := follow(t, ruleX, machine)
		defer f.file.Close()
		time.Sleep(lookTime / 2)
		f.write(other)
		time.Sleep(lookTime)
		f.expect("x")
		f.write(other + ruleX)
		time.Sleep(2 * lookTime)
		f.expect("x", "are in force")
	})
}

// A number that has become another user's is not taken for the one that had it.
func TestNamesAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var uid atomic.Int64
		uid.Store(7)
		f := follow(t, ruleX, func(string, string) (string, error) { return fmt.Sprint(uid.Load()), nil })
		defer f.file.Close()
		if f.file.Rules().Allowed(anna, Take, "x") || !f.file.Rules().Allowed(User(7, nil), Take, "x") {
			t.Error("her number is 7 now")
		}
		time.Sleep(lookTime / 2)
		uid.Store(1000)
		time.Sleep(namesTime + lookTime)
		f.expect("x")
		if f.file.Rules().Allowed(User(7, nil), Take, "x") {
			t.Error("her old number still counts")
		}
	})
}
