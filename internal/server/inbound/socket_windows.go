package inbound

import (
	"errors"
	"os"

	"golang.org/x/sys/windows"
)

// lockSocket takes the lock of a socket, a file beside it that only one process can have open. Without
// the lock, a busy peer would pass for dead, because Windows refuses connections when the backlog is full.
func lockSocket(path string) (*os.File, error) {
	name, err := windows.UTF16PtrFromString(path + lockSuffix)
	if err != nil {
		return nil, err
	}
	handle, err := windows.CreateFile(name, windows.GENERIC_WRITE, windows.FILE_SHARE_DELETE, nil, windows.OPEN_ALWAYS, windows.FILE_ATTRIBUTE_NORMAL, 0)
	if errors.Is(err, windows.ERROR_SHARING_VIOLATION) {
		return nil, errServed
	} else if err != nil {
		return nil, &os.PathError{Op: "open", Path: path + lockSuffix, Err: err}
	}
	return os.NewFile(uintptr(handle), path+lockSuffix), nil
}
