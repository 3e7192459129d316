package state

import (
	"path/filepath"

	"golang.org/x/sys/windows"
)

// Free returns how many bytes this user may still write to the disk of the directory. It reports
// false if it cannot tell, or if there is no directory.
func (s *State) Free() (free uint64, known bool) {
	if s.file == nil {
		return 0, false
	}
	dir, err := windows.UTF16PtrFromString(filepath.Dir(s.file.path))
	known = err == nil && windows.GetDiskFreeSpaceEx(dir, &free, nil, nil) == nil
	return free, known
}
