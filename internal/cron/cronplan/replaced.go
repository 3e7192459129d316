package cronplan

import (
	"fmt"
	"time"

	"github.com/conchlock/conch/internal/cron/crontab"
	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/text/words"
	"github.com/conchlock/conch/view"
)

// A Replacement is an edit that has removed the line of a paused job, and has brought new lines. Any of them
// may be the paused line under another name, so they all wait.
//
// Meanwhile the job is not retired, and the new lines are not declared. So every runner finds the same
// replacement, and nothing has to be stored for it.
type Replacement struct {
	Paused string   // the job whose line has left
	New    []string // the jobs that wait
}

// FindReplacement returns nil if no line of the file has to wait. A paused job that has been retired keeps no
// line waiting, because it has left without a successor.
func FindReplacement(f *crontab.File, list view.Jobs) *Replacement {
	var r Replacement
	isKnown := make(map[string]bool)
	for _, j := range list.Jobs {
		isDeclared := j.Crontab.Name == f.Name && !j.Crontab.Retired
		isKnown[j.Name] = isDeclared || j.Pause != nil
		if isDeclared && j.Pause != nil && hasLeft(f, &j) {
			r.Paused = j.Name
		}
	}

	for _, j := range f.Jobs {
		if j.HasRecord() && !isKnown[j.Name] {
			r.New = append(r.New, j.Name)
		}
	}

	if r.Paused == "" || len(r.New) == 0 {
		return nil
	}
	return &r
}

// String says why the lines wait, and how to end that. It is short, because it has to fit into an alarm.
func (r *Replacement) String() string {
	return fmt.Sprintf("new lines wait for the paused job %s: %s. If one replaces it, pause that one with --new. Then resume the old job", r.Paused, words.List(r.New))
}

// IsNew reports whether a review would declare a job that may then run. Such a review has to wait while there
// is a [Replacement].
func (l Line) IsNew(record *memo.Memo, now time.Time) bool {
	_, isDeclared := record.DeclaredSince(l.place.Name)
	return !isDeclared && !record.Paused(record.ClusterTime(now))
}

// Wait takes the place of a review while there is a [Replacement]. As after a pause, the times up to that minute
// are not made up.
func (l Line) Wait(r *Replacement, m Minute) (d Decision) {
	if !l.waits {
		d.Waiting = r.String()
	}
	l.done, l.waits = m.Note.Minute, true
	d.Next = l
	return d
}
