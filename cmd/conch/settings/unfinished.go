package settings

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
)

// unfinishedFile is in a state directory from the moment at which conch init begins to change it, until
// init has finished or a peer has run there. It has the settings that init was given.
const unfinishedFile = "init.unfinished"

func (g Given) encode() []byte { return fmt.Appendf(nil, "%q\n", map[string][]string(g)) }

// BeginInit notes that conch init, with some settings, is about to found a cluster in a directory.
func BeginInit(dir string, given Given) error {
	return os.WriteFile(filepath.Join(dir, unfinishedFile), given.encode(), 0o600)
}

// InitUnfinished reports whether conch init, with the same settings, was interrupted in a directory.
func InitUnfinished(dir string, given Given) bool {
	text, err := os.ReadFile(filepath.Join(dir, unfinishedFile))
	return err == nil && bytes.Equal(text, given.encode())
}

// FinishInit ends what BeginInit has begun.
func FinishInit(dir string) {
	_ = os.Remove(filepath.Join(dir, unfinishedFile)) // If the file stays, a repeated init starts the peer.
}
