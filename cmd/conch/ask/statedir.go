package ask

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/audit"
	"github.com/conchlock/conch/internal/outfile"
	"github.com/conchlock/conch/internal/state"
)

// changeStateDir calls a function that writes to the state directory of a stopped peer. Under sudo
// the peer could not open the new files, so they are given to the peer's user: the owner of the
// state file or, if there is none yet, of the directory.
func changeStateDir(cmd *cobra.Command, dir string, change func() error) error {
	owner, created := outfile.OwnerOf(filepath.Join(dir, state.File)), missingDirs(dir)
	err := change()
	switch {
	case owner.LockedOut():
		if failed := giveStateDir(owner, dir, created); failed != nil && err == nil {
			exit.Warn(cmd, "the new files cannot be given to the owner of the directory (%v): if the peer runs as that user, run chown -R %d:%d %s", failed, owner.UID, owner.GID, dir)
		}
	case err == nil && os.Geteuid() == 0 && os.Getenv("SUDO_USER") != "":
		exit.Warn(cmd, "the files in %s belong to root: if the peer runs as another user, run chown -R USER: %[1]s", dir)
	}
	return err
}

// missingDirs lists the directories that have to be created for dir, including itself.
func missingDirs(dir string) (missing []string) {
	for dir = filepath.Clean(dir); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Lstat(dir); !errors.Is(err, fs.ErrNotExist) {
			break
		}
		missing = append(missing, dir)
	}
	return missing
}

// giveStateDir hands over the state file, the audit logs and the directories that were created.
func giveStateDir(owner outfile.Owner, dir string, created []string) error {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), state.File) || strings.HasPrefix(e.Name(), audit.File) {
			err = cmp.Or(err, owner.Give(filepath.Join(dir, e.Name())))
		}
	}
	for _, path := range created {
		err = cmp.Or(err, owner.Give(path))
	}
	return err
}
