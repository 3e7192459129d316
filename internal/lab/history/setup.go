package history

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/text/plain"
)

// Setup is how a peer was started. It is kept beside the peer's trace, for reports. Not every start
// records one, so the trace may go on with a later incarnation.
type Setup struct {
	Incarnation algo.Incarnation `json:"incarnation"`          // of that start
	Flags       []string         `json:"flags"`                // as on a command line, such as "--name a"
	PeersFile   string           `json:"peers_file,omitempty"` // the text of that file
}

// textMax is the size in bytes up to which a setup or a peers file is read.
const textMax = 1 << 20

func setupPath(dir string, peer algo.PeerName) string {
	return filepath.Join(dir, string(peer)+".setup.json")
}

// Write writes the setup of a peer into the folder of its trace.
func (s Setup) Write(dir string, peer algo.PeerName) error {
	text, err := json.MarshalIndent(s, "", "\t")
	if err != nil {
		return err
	}
	return os.WriteFile(setupPath(dir, peer), append(text, '\n'), 0o644)
}

// ReadSetup reads the setup of a peer. The error matches os.ErrNotExist if the folder has none.
func ReadSetup(dir string, peer algo.PeerName) (Setup, error) {
	path := setupPath(dir, peer)
	text, err := ReadText(path)
	if err != nil {
		return Setup{}, err
	}

	var s Setup
	if err := json.Unmarshal([]byte(text), &s); err != nil {
		return Setup{}, fmt.Errorf("%s: %w", path, err)
	}
	return s, nil
}

// ReadText reads a small text file. It refuses a pipe, which could block for ever.
func ReadText(path string) (string, error) {
	f, err := OpenFile(path)
	if err != nil {
		return "", err
	}
	defer f.Close()

	text, err := io.ReadAll(io.LimitReader(plain.Reader(f), textMax))
	return string(text), err
}
