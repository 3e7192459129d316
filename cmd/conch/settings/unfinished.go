package settings

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/peer/join"
	"github.com/conchlock/conch/internal/sys/outfile"
	"github.com/conchlock/conch/internal/sys/statedir"
	"github.com/conchlock/conch/internal/text/words"
)

// Unfinished describes a run of conch init or conch join that has not finished.
type Unfinished struct {
	Command string `json:"command"` // init, init --local or join
	Given   Given  `json:"given"`
	// Unsaved has the settings that are yet to be written into the configuration file. The peer does not
	// start without them, because they may include its rules.
	Unsaved map[string]string `json:"unsaved,omitempty"`
}

// UnfinishedIn returns what a state directory says, or the zero value.
func UnfinishedIn(dir string) (u Unfinished) {
	if text, err := os.ReadFile(filepath.Join(dir, statedir.UnfinishedFile)); err == nil {
		_ = json.Unmarshal(text, &u) // Write replaces the file as a whole.
	}
	return u
}

// Write notes the run in a state directory.
func (u Unfinished) Write(dir string) error {
	file, err := outfile.Create(filepath.Join(dir, statedir.UnfinishedFile), 0o600)
	if err != nil {
		return err
	}
	defer file.Discard()
	if err := json.NewEncoder(file).Encode(u); err != nil {
		return err
	}
	return file.Commit()
}

// Is reports whether two runs have the same command line.
func (u Unfinished) Is(other Unfinished) bool {
	return u.Command == other.Command && maps.EqualFunc(u.Given, other.Given, slices.Equal)
}

// FinishSetup removes what Unfinished.Write has written.
func FinishSetup(dir string) {
	_ = os.Remove(filepath.Join(dir, statedir.UnfinishedFile)) // If the file stays, a repeated init starts the peer.
}

// checkSaved fails if the command that made this machine a member has not saved its settings.
func (l *loader) checkSaved() error {
	u := UnfinishedIn(l.Dir)
	if l.Enrolls || l.peer.Info.State != join.Joined || len(u.Unsaved) == 0 {
		return nil
	}
	var flags []string
	for _, name := range slices.Sorted(maps.Keys(u.Given)) {
		if name != "dir" || l.Dir != ServiceDir {
			flags = append(flags, "--"+name+"="+u.Given.Value(name))
		}
	}
	return exit.Usage("conch %s was interrupted before it saved its settings: run it again, with %s", u.Command, words.ForShell(flags...))
}
