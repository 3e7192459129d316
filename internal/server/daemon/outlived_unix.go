//go:build unix

package daemon

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"

	"github.com/conchlock/conch/internal/rpc/local"
)

// ownFolder returns a folder in which nobody else can put a socket. It does not depend on
// the session, so that jobs of cron and those of a terminal meet there.
func ownFolder() (string, error) {
	path := filepath.Dir(local.TempSocket())
	if err := os.MkdirAll(path, 0o700); err != nil {
		return "", err
	}
	info, err := os.Lstat(path)
	if err != nil {
		return "", err
	}
	if s, ok := info.Sys().(*syscall.Stat_t); !ok || !info.IsDir() || int(s.Uid) != os.Getuid() || info.Mode()&0o022 != 0 {
		return "", fmt.Errorf("%s is open to others", path)
	}
	if len(path) > maxJobsFolder {
		return "", fmt.Errorf("%s is too long for the path of a socket", path)
	}
	return path, nil
}
