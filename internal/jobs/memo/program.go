package memo

import (
	"regexp"
	"slices"
	"strings"

	"github.com/conchlock/conch/internal/text/cronname"
)

// DoneByOther is the error for a start whose key another program has done.
type DoneByOther struct {
	Program string // as in Verdict.DoneBy
	Err     error  // says that the key is done
}

func (e *DoneByOther) Error() string { return e.Err.Error() }
func (e *DoneByOther) Unwrap() error { return e.Err }

func sameProgram(a, b string) bool { return a == b || a == "" || b == "" }

// otherProgram returns the name of the program that has done a key, if the program of a start has another
// name. It returns "" if the two may be the same job.
func otherProgram(done, starting string) string {
	doneName, startingName := programName(done), programName(starting)
	if sameProgram(doneName, startingName) {
		return ""
	}
	return doneName
}

// argumentsChecksum matches what conch lock appends to the name of a program with arguments.
var argumentsChecksum = regexp.MustCompile(` #[0-9a-f]{4}$`)

// shells can stand for any program. The first is the name that conch lock gives a command with -c.
var shells = []string{"shell", "sh", "ash", "bash", "dash", "ksh", "zsh", "cmd", "powershell", "pwsh"}

// programName returns a program without the checksum of its arguments, because those of one job can
// differ between machines and deployments. It returns "" for a shell or a crontab.
func programName(program string) string {
	name := strings.TrimSuffix(argumentsChecksum.ReplaceAllString(program, ""), ".exe")

	_, ofCrontab := cronname.OfProgram(program)
	if ofCrontab || slices.Contains(shells, name) {
		return ""
	}
	return name
}
