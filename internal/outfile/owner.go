package outfile

import "os"

// Owner is the user and the group of a file. The zero value is root, and also stands for unknown.
type Owner struct{ UID, GID int }

// LockedOut reports whether o cannot open a private file that this process creates, as happens
// under sudo.
func (o Owner) LockedOut() bool { return o.UID != 0 && o.UID != os.Geteuid() }
