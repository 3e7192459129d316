package cronplan

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/conchlock/conch/internal/jobs/memo"
	"github.com/conchlock/conch/internal/text/cronname"
	"github.com/conchlock/conch/internal/text/words"
)

// flapTime is how long a problem that comes and goes by itself must be absent before it counts as new.
const flapTime = time.Hour

// A problem is one reason why a check fails.
type problem struct {
	name  string // a few words, which stay the same while the problem lasts
	text  string // with the cause and the remedy
	flaps bool   // It can come and go without an edit.
}

// An alarm sums up the problems of a check, and tells new ones from those that have been reported.
type alarm struct {
	id     string // as in cronname.Alarm
	count  int    // of the problems that were new
	sights map[string]sight
}

// A sight is what an alarm remembers of a problem, by the problem's name.
type sight struct {
	rank  int       // the alarm's count when the problem was new
	until time.Time // until when the problem may be absent; zero unless it flaps
}

// raise returns the fields of a [Result] for the present problems, of which the worst comes first.
func (a *alarm) raise(problems []problem, now time.Time) (details string, _ error) {
	a.remember(problems, now)
	if len(problems) == 0 {
		return "", nil
	}

	// The alert for a new problem must have the advice for that one.
	slices.SortStableFunc(problems, func(p, q problem) int { return cmp.Compare(a.sights[q.name].rank, a.sights[p.name].rank) })
	summary := summarize(problems, memo.MaxError-len(cronname.Alarm(a.id, "")))

	if summary != problems[0].text || len(problems) > 1 {
		for _, p := range slices.Backward(problems) { // A record keeps the last lines.
			details += p.text + "\n"
		}
	}
	return details, errors.New(cronname.Alarm(a.id, summary))
}

// remember gives the alarm another ID if a problem is new.
func (a *alarm) remember(problems []problem, now time.Time) {
	known := a.sights
	a.sights = make(map[string]sight)
	for name, s := range known {
		if now.Before(s.until) {
			a.sights[name] = s
		}
	}

	for _, p := range slices.Backward(problems) { // Of several new problems, the worst gets the highest rank.
		s, ok := known[p.name]
		if !ok {
			// The ID has no time in it, so a successor that finds the same problem sends no second alert.
			a.count++
			a.id = fmt.Sprintf("%.2x", sha256.Sum256(fmt.Append(nil, a.count, p.name)))
			s.rank = a.count
		}
		if p.flaps {
			s.until = now.Add(flapTime)
		}
		a.sights[p.name] = s
	}
}

// summarize returns the text of the first problem, and the names of as many others as fit into size bytes.
// The text may end with a command, so no semicolon may follow: a shell would run the names, too.
func summarize(problems []problem, size int) string {
	first, others := problems[0].text, problems[1:]
	more := func(n int) string {
		if n == 0 {
			return ""
		}
		return fmt.Sprintf(", and %d more", n)
	}

	first = words.Shorten(first, size-len(more(len(others))))
	text, separator := first, ". Also: "
	for i, p := range others {
		longer := text + separator + p.name
		if len(longer+more(len(others)-i-1)) > size {
			return text + more(len(others)-i)
		}
		text, separator = longer, ", "
	}
	return text
}
