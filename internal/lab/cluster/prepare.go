package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/peer/state"
)

// Prepare makes a new cluster in an empty directory, and starts no peer. Each peer gets a free
// address, and a state directory under its name, in which its clock and its tokens start at 0.
// Prepare returns the path of the list of peers.
func Prepare(dir string, names []string) (string, error) {
	addrs, err := loopback.Free(len(names))
	if err != nil {
		return "", err
	}
	var list strings.Builder
	for i, name := range names {
		if err := state.Create(filepath.Join(dir, name), algo.PeerName(name)); err != nil {
			return "", err
		}
		fmt.Fprintf(&list, "%s %s\n", name, addrs[i])
	}
	path := filepath.Join(dir, "peers.txt")
	return path, os.WriteFile(path, []byte(list.String()), 0o644)
}
