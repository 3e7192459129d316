package alerts

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/sys/label"
	"github.com/conchlock/conch/internal/text/words"
)

const (
	remindAfter = 24 * time.Hour
	maxLines    = 10  // of a message, because a chat service would refuse a long one every time
	maxTitle    = 100 // in characters

	restKey  = "other problems" // stands for the problems that do not fit into the note
	restRoom = 128              // bytes of the note that are kept free for restKey
)

// The words that begin the lines of a message. Lines are sorted by them.
const (
	wordNew   = "NEW"
	wordOver  = "OVER"
	wordStill = "STILL"
)

// ledger has the problems that were reported and are not over, by their keys. Its JSON is the note of
// a lock. If the note is lost, the problems are reported again.
type ledger map[string]entry

// entry describes the latest message about a problem. Its size does not change.
type entry struct {
	At      int64  `json:"at"` // in Unix seconds
	Viewer  string `json:"by"`
	Episode string `json:"episode"`         // a digest
	Title   string `json:"title,omitempty"` // names a problem of the cluster when it is over
}

// change is a line of a message.
type change struct {
	word string
	problem
}

// decide returns the message that is due after two surveys, or "", and the note to store once the
// message is sent. The message has only the changes that both surveys show.
func decide(note []byte, first, second *survey) (text string, next []byte) {
	l := readLedger(note)
	earlier := l.changes(first)
	changes := slices.DeleteFunc(l.changes(second), func(c change) bool {
		return !slices.ContainsFunc(earlier, func(e change) bool { return e.key == c.key && (e.word == wordOver) == (c.word == wordOver) })
	})
	for _, c := range changes {
		if c.word == wordOver {
			delete(l, c.key)
		} else {
			l[c.key] = l.entryFor(c.problem, second)
		}
	}
	return message(changes), l.encode()
}

// readLedger treats a note that it cannot use as empty.
func readLedger(note []byte) ledger {
	var l ledger
	if err := json.Unmarshal(note, &l); err != nil || l == nil {
		return ledger{}
	}
	if l.room() < 0 {
		return ledger{}
	}
	return l
}

func (l ledger) encode() []byte {
	if len(l) == 0 {
		return nil
	}
	note, _ := json.Marshal(l) // Strings and numbers cannot fail.
	return note
}

// room returns how many bytes of the note are left for entries other than restKey.
func (l ledger) room() int {
	others := maps.Clone(l)
	delete(others, restKey)
	return conch.MaxNote - restRoom - len(others.encode())
}

func (l ledger) entryFor(p problem, s *survey) entry {
	e, known := l[p.key]
	namedByKey := p.key == restKey || strings.HasPrefix(p.key, jobKey)
	if !known && !namedByKey {
		e.Title = title(p.text)
	}
	e.At, e.Viewer, e.Episode = s.at.Unix(), s.viewer, digest(p.episode)
	return e
}

// title shortens a warning to its first clause. A label such as "voter web1:" is too short to be one.
func title(text string) string {
	fields := strings.Fields(text)
	for i := 2; i < len(fields); i++ {
		if word := strings.TrimRight(fields[i], ":;."); word != fields[i] {
			fields = append(fields[:i], word)
		}
	}
	return fmt.Sprintf("%.*s", maxTitle, strings.Join(fields, " "))
}

// changes returns how a survey differs from what was reported. When one reminder is due, all problems
// are repeated, so that they share one message a day.
func (l ledger) changes(s *survey) (changes []change) {
	problems, remind := l.fit(s), false
	for _, key := range slices.Sorted(maps.Keys(l)) {
		if indexOf(problems, key) >= 0 {
			remind = remind || !within(time.Unix(l[key].At, 0), remindAfter, s.at)
		} else if text := l[key].ending(key, s); text != "" {
			changes = append(changes, change{wordOver, problem{key: key, text: text}})
		}
	}
	for _, p := range problems {
		switch e, known := l[p.key]; {
		case p.retrying:
		case !known, !p.unsteady && e.Episode != digest(p.episode):
			changes = append(changes, change{wordNew, p})
		case remind:
			changes = append(changes, change{wordStill, p})
		}
	}
	return changes
}

// fit returns the problems of a survey. Those for which the note has no room become one problem, which
// is new whenever its members change.
func (l ledger) fit(s *survey) (problems []problem) {
	var rest []string
	room := l.room()
	for _, p := range s.problems {
		if _, known := l[p.key]; !known && !p.retrying {
			if room -= len(ledger{p.key: l.entryFor(p, s)}.encode()); room < 0 {
				rest = append(rest, p.key)
				continue
			}
		}
		problems = append(problems, p)
	}
	if len(rest) > 0 {
		text := fmt.Sprintf("%s, too many to report one by one: %s. See conch status and conch jobs", restKey, words.List(rest))
		problems = append(problems, problem{key: restKey, text: text, episode: digest(rest...)})
	}
	return problems
}

// ending says how a problem has ended that a survey lacks. It returns "" if the problem may only be
// hidden from the survey.
func (e entry) ending(key string, s *survey) string {
	sent, j := time.Unix(e.At, 0), s.jobs[key]
	if j != nil && j.Success != nil {
		if r := j.Success; !j.Failing && r.At.Add(r.Took).After(sent) {
			return fmt.Sprintf("%s has succeeded on %s", key, r.Host())
		}
	}
	switch {
	case !within(sent, 2*remindAfter, s.at): // Any machine that saw the problem would have sent a reminder.
		return cmp.Or(e.Title, key) + " (no machine has seen this problem for a day)"
	case e.Viewer != s.viewer:
	case j != nil:
		if j.Running == nil && j.Unknown == nil {
			return fmt.Sprintf("%s is %s", key, j.State)
		}
	case strings.HasPrefix(key, jobKey):
		if s.allJobs {
			return key + " is no longer listed"
		}
	case s.allVote:
		return cmp.Or(e.Title, key)
	}
	return ""
}

// message returns a line of printable text for each change.
func message(changes []change) string {
	slices.SortStableFunc(changes, func(a, b change) int { return cmp.Compare(a.word, b.word) })
	var text strings.Builder
	for _, c := range changes[:min(len(changes), maxLines)] {
		fmt.Fprintf(&text, "%s: %s\n", c.word, label.Printable(c.text))
	}
	if more := len(changes) - maxLines; more > 0 {
		fmt.Fprintf(&text, "and %d more; see conch status and conch jobs\n", more)
	}
	return text.String()
}

// decideAlone returns what a machine has to say about its own use of the cluster, or "". The cause is
// nil if the machine can use the cluster, and sent is zero unless it has reported that it cannot. The
// message includes the problems of seen, which may be nil, because perhaps no machine can record them.
func decideAlone(who string, cause error, seen *survey, sent, now time.Time) string {
	if cause == nil {
		if sent.IsZero() {
			return ""
		}
		return message([]change{{wordOver, problem{text: who + " can use the cluster again"}}})
	}
	if within(sent, remindAfter, now) {
		return ""
	}
	word := wordNew
	if !sent.IsZero() {
		word = wordStill
	}
	changes := []change{{word, problem{text: fmt.Sprintf("%s cannot use the cluster, and reports no other change until it can: %v", who, cause)}}}
	if seen != nil {
		for _, p := range seen.problems {
			changes = append(changes, change{word, p})
		}
	}
	return message(changes)
}
