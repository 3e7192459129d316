package fence_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/conchlock/conch/fence"
)

// spellings are names that mean two locks.
var spellings = map[string][]string{
	"z\u00fcrich": {"z\u00fcrich", "zu\u0308rich", "zu\u0308rich ", "\tz\u00fcrich\n"},
	"nightly":     {"nightly", "nightly ", " nightly", "nightly\u00a0"},
}

// A lock is one to its fence, however its name is typed.
func TestNamesThatLookAlike(t *testing.T) {
	eachStore(t, func(t *testing.T, one, other fence.Store) {
		for lock, typed := range spellings {
			for i, name := range typed {
				token := fence.Token(7 + i)
				if _, err := do(t, one, name, token); err != nil {
					t.Errorf("%+q: %v", name, err)
				}
				for _, late := range typed {
					_, err := do(t, other, late, token-1)
					if stale := new(fence.StaleError); !errors.As(err, &stale) || stale.Lock != lock || stale.Highest != token {
						t.Errorf("%+q after %+q: %v", late, name, err)
					}
				}
			}
		}
	})
}

// Tokens that were kept for names as they were typed stay in force, the highest for all
// spellings.
func TestTypedNames(t *testing.T) {
	for _, typed := range spellings {
		for _, name := range typed {
			dir := t.TempDir()
			if err := os.CopyFS(dir, os.DirFS("testdata/typed")); err != nil {
				t.Fatal(err)
			}
			file, directory := openFile(t, filepath.Join(dir, "report.csv")), openDirectory(t, filepath.Join(dir, "fences"))
			for _, s := range []interface {
				fence.Store
				Highest(string) (fence.Token, error)
			}{file, directory} {
				if highest, err := s.Highest(name); highest != 41 || err != nil {
					t.Errorf("%T: the highest of %+q is %d, %v", s, name, highest, err)
				}
				if _, err := do(t, s, name, 40); !errors.Is(err, fence.ErrStale) {
					t.Errorf("%T: %+q: token 40 after 41: %v", s, name, err)
				}
				if _, err := do(t, s, name, 42); err != nil {
					t.Errorf("%T: %+q: %v", s, name, err)
				}
				for _, late := range typed {
					if _, err := do(t, s, late, 41); !errors.Is(err, fence.ErrStale) {
						t.Errorf("%T: %+q with token 41 after %+q with 42: %v", s, late, name, err)
					}
				}
			}
		}
	}
}
