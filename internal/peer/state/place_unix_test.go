//go:build unix

package state

import (
	"errors"
	"os"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/sys/statedir"
)

func TestProbeComparesThePathWithTheOpenFile(t *testing.T) {
	type step func() error
	duplicate := func() error { return os.CopyFS("copy", os.DirFS("dir")) }
	rename := func() error { return os.Rename("dir", "renamed") }
	remove := func() error { return os.RemoveAll("dir") }
	linkTo := func(target string) step { return func() error { return os.Symlink(target, "dir") } }
	for name, c := range map[string]struct {
		steps []step
		want  error
	}{
		"copied":                        {[]step{duplicate}, nil},
		"another working directory":     {[]step{func() error { return os.Chdir("dir") }}, nil},
		"renamed":                       {[]step{rename}, statedir.ErrRenamed},
		"renamed and linked":            {[]step{rename, linkTo("renamed")}, nil},
		"renamed, and a copy is linked": {[]step{duplicate, rename, linkTo("copy")}, statedir.ErrReplaced},
		"moved to another disk":         {[]step{duplicate, remove}, statedir.ErrDeleted},
		"moved there and linked":        {[]step{duplicate, remove, linkTo("copy")}, statedir.ErrDeleted},
		"moved away from NFS":           {[]step{duplicate, func() error { return os.Rename("dir/state.db", "dir/.nfs01") }}, statedir.ErrDeleted},
		"moved there and back":          {[]step{duplicate, remove, func() error { return os.Rename("copy", "dir") }}, statedir.ErrDeleted},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			s, err := Open("dir", "a", Moment{Wall: time.Now()})
			if err != nil {
				t.Fatal(err)
			}
			for _, step := range c.steps {
				if err := step(); err != nil {
					t.Error(err)
				}
			}
			if got := s.Probe(); !errors.Is(got, c.want) {
				t.Errorf("got %v, want %v", got, c.want)
			}
			if err := s.Close(); err != nil {
				t.Error(err)
			}
		})
	}
}
