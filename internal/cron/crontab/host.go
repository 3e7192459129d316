package crontab

import (
	"fmt"
	"time"

	"github.com/conchlock/conch/internal/jobs/period"
)

// Host is what the machine contributes to the meaning of a file. The zero Host is in UTC, and has
// no variables, users or programs.
type Host struct {
	Env  map[string]string // the runner's environment
	Now  time.Time         // on the machine's clocks
	Zone string            // the name of the machine's zone, if it is known; only for advice
	User string            // the runner's user

	ConchDir    string // the directory of the running program, if it is known
	HasSendmail bool   // whether the runner finds the program sendmail

	// HasUser reports whether the machine has an account with a name.
	HasUser func(name string) bool
	// HasProgram reports whether a shell finds a program, given a value of PATH.
	HasProgram func(name, path string) bool
}

func (h Host) hasUser(name string) bool { return h.HasUser != nil && h.HasUser(name) }

func (h Host) hasProgram(name, path string) bool {
	return h.HasProgram != nil && h.HasProgram(name, path)
}

// hasConch reports whether a shell would find conch in ConchDir. The running program may have another name.
func (h Host) hasConch() bool { return h.ConchDir != "" && h.hasProgram("conch", h.ConchDir) }

// checkUTC returns an error if the author of a file that names no zone may expect another than UTC.
// The machine's zone cannot be the default, because all machines must agree on a job's times.
func (h Host) checkUTC() error {
	offset := func(month time.Month) int {
		_, seconds := time.Date(h.Now.Year(), month, 1, 0, 0, 0, 0, h.Now.Location()).Zone()
		return seconds
	}
	reason, zone := "this machine's zone is not UTC, and other machines may have another", h.Zone
	if inherited := h.Env["CRON_TZ"]; inherited != "" && inherited != "UTC" {
		reason, zone = "CRON_TZ counts only in the file, not in the environment", inherited
	} else if offset(time.January) == 0 && offset(time.July) == 0 {
		return nil
	}
	if zone == "" || period.CheckZone(zone) != nil {
		zone = "Europe/Berlin"
	}
	return fmt.Errorf("%s: name the zone above the first job, as in: CRON_TZ=%s", reason, zone)
}
