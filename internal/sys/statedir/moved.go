package statedir

import "errors"

// These errors say why the path of a state file no longer leads to the file that its peer has open.
// The open file still works.
var (
	ErrRenamed  = errors.New("the state file has another path now")
	ErrReplaced = errors.New("another file has the path of the state file")
	// ErrDeleted is also the result of a move to another file system, which copies and then deletes.
	ErrDeleted = errors.New("the state file was deleted")
)
