package cronplan

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"github.com/conchlock/conch/internal/text/cronname"
	"github.com/conchlock/conch/view"
)

// RolloutTime is how long files may differ, or no runner may be active, without an alarm.
const RolloutTime = 10 * time.Minute

// Health finds the problems of a crontab that no job's own record shows. It never decides what runs.
// The zero value knows of no problem.
type Health struct {
	troubles    map[string]error // by job
	differSince time.Time        // zero while the files are equal
}

// Report records that a job could not be started, or that a line with --overlap has failed. A nil error
// ends that problem.
func (h *Health) Report(job string, err error) {
	if h.troubles == nil {
		h.troubles = make(map[string]error)
	}
	h.troubles[job] = err
}

// Check returns the worst problem, or else a warning of a problem to come. Lock is the view of the
// crontab's lock. The texts quote no line, because a line may have a password.
func (h *Health) Check(v Version, lock view.Lock, now time.Time) (warning string, problem error) {
	unusable, different := compareStandbys(v.Version, lock)
	if len(different) == 0 {
		h.differSince = time.Time{}
	} else if h.differSince.IsZero() || h.differSince.After(now) {
		h.differSince = now
	}
	switch trouble := h.firstTrouble(v); {
	case errors.Is(v.Refused, errCutOff):
		return "", fmt.Errorf("the previous crontab still runs, because %w", errCutOff)
	case v.Refused != nil:
		return "", errors.New("the previous crontab still runs, because the file cannot be used: run conch cron with --check")
	case trouble != nil:
		return "", trouble
	case len(unusable) > 0:
		return "", fmt.Errorf("%s cannot use its file: run conch cron with --check there, and end the file with a newline", unusable[0])
	case len(different) == 0:
		return "", nil
	}
	warning = fmt.Sprintf("the file of %s differs, and is not in use: make the files equal, or give each its own NAME", strings.Join(different, ", "))
	if now.Sub(h.differSince) >= RolloutTime {
		return "", errors.New(warning)
	}
	return warning, nil
}

// firstTrouble also forgets the troubles of lines that the active runner no longer answers for.
func (h *Health) firstTrouble(v Version) error {
	maps.DeleteFunc(h.troubles, func(name string, _ error) bool {
		j := v.Find(name)
		return j == nil || j.Everywhere
	})
	for _, j := range v.Jobs {
		if err := h.troubles[j.Name]; err != nil {
			return fmt.Errorf("%s: %w", j.Name, err)
		}
	}
	return nil
}

func compareStandbys(version string, lock view.Lock) (unusable, different []string) {
	for _, w := range lock.Waiters {
		switch r, ok := cronname.ParseLabel(w.Label); {
		case !ok, r.Version == version:
		case r.Version == "":
			unusable = append(unusable, r.Who)
		default:
			different = append(different, r.Who)
		}
	}
	return unusable, different
}
