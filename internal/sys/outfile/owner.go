package outfile

import (
	"fmt"
	"io/fs"
	"os"
)

// Owner is the user and the group of a file. The zero value is root, and also stands for unknown.
type Owner struct{ UID, GID int }

// LockedOut reports whether o cannot open a private file that this process creates, as happens
// under sudo.
func (o Owner) LockedOut() bool { return o.UID != 0 && o.UID != os.Geteuid() }

// CheckLink returns an error if this process is root, and a path is another user's symbolic link
// that leads to no file of that user. Root would write there on that user's behalf.
func CheckLink(path string) error {
	link, _ := os.Lstat(path) // What does not exist is no link.
	if os.Geteuid() != 0 || link == nil || link.Mode()&fs.ModeSymlink == 0 || !ownerIn(link).LockedOut() {
		return nil
	}
	uid := ownerIn(link).UID
	if target, err := os.Stat(path); err == nil && ownerIn(target).UID == uid {
		return nil
	}
	return fmt.Errorf("%s is a symbolic link of user %d, but leads to no file of that user: remove it, or run this command as that user", path, uid)
}
