package inbound

import "os"

// unlockSocket gives the lock back, and removes its file: one that is there says that its
// peer was killed.
func unlockSocket(path string, lock *os.File) {
	if lock == nil {
		return
	}
	if isAt(path+lockSuffix, lock) {
		_ = os.Remove(path + lockSuffix) // LeftBehind then errs on the safe side
	}
	lock.Close()
}

// isAt says that an open file is still the one at a path.
func isAt(path string, f *os.File) bool {
	here, err := os.Stat(path)
	own, ownErr := f.Stat()
	return err == nil && ownErr == nil && os.SameFile(here, own)
}
