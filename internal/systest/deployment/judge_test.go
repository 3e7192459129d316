package deployment

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// An event is a line of the log: REPLICA PROCESS VERB [SUBJECT [DETAIL]]. All replicas append to one
// file, so the order of its lines is the order of the events, without any clock.
//
//	serves                   a process of the replica is ready for requests
//	accepts                  it has read a request
//	begins, ends WORK [STEP] it works on a migration, on the leader's reminders, or for a customer
//
// The test adds its own lines, with process 0:
//
//	answers CUSTOMER STATUS  a request has ended, with a status of HTTP or with an error
//	dies                     the replica is about to be killed
type event struct{ replica, process, verb, subject, detail string }

func parseEvent(line string) event {
	fields := append(strings.SplitN(strings.TrimSpace(line), " ", 5), "", "", "", "")
	return event{fields[0], fields[1], fields[2], fields[3], fields[4]}
}

// A judge reads the events in their order, and collects what must never happen.
type judge struct {
	faults  []string
	steps   int     // steps of migrations that have begun
	working []event // the beginnings of work that has not ended
	killed  string  // the replica that was killed, if any
}

func (j *judge) read(e event) {
	if e.replica == j.killed {
		return
	}
	switch e.verb {
	case "begins":
		j.begin(e)
	case "ends":
		j.working = slices.DeleteFunc(j.working, func(w event) bool { return w.process == e.process && w.subject == e.subject })
	case "dies":
		j.killed = e.replica
		j.working = slices.DeleteFunc(j.working, func(w event) bool { return w.replica == e.replica })
	case "answers":
		waitedForKilled := j.killed != "" && e.detail == "503"
		if e.detail != "200" && !waitedForKilled {
			j.fault("%s answers a request for %s with %s", e.replica, e.subject, e.detail)
		}
	case "serves", "accepts":
	default:
		j.fault("the log has a line that is no event: %v", e)
	}
}

func (j *judge) begin(e event) {
	for _, other := range j.working {
		if other.subject == e.subject {
			j.fault("%s overlaps: %s begins while %s works", e.subject, e.replica, other.replica)
		}
	}
	j.working = append(j.working, e)

	if e.subject == "migration" {
		j.steps++
		if e.detail != fmt.Sprint(j.steps) {
			j.fault("%s begins step %s in place of step %d", e.replica, e.detail, j.steps)
		}
	}
}

func (j *judge) fault(format string, args ...any) {
	j.faults = append(j.faults, fmt.Sprintf(format, args...))
}

func TestJudge(t *testing.T) {
	for log, want := range map[string]string{
		"a 1 begins reminders; a 1 ends reminders; b 2 begins reminders":       "",
		"a 1 begins customer/7; b 2 begins customer/8":                         "",
		"a 1 begins reminders; a 0 dies; b 2 begins reminders":                 "",
		"a 0 dies; a 0 answers customer/7 EOF; b 0 answers customer/7 503":     "",
		"a 1 begins reminders; a 2 begins reminders":                           "reminders overlaps: a begins while a works",
		"a 1 begins customer/7; c 0 dies; b 2 begins customer/7":               "customer/7 overlaps: b begins while a works",
		"a 1 begins migration 1; b 2 begins migration 2":                       "migration overlaps: b begins while a works",
		"a 1 begins migration 1; a 1 ends migration 1; b 2 begins migration 1": "b begins step 1 in place of step 2",
		"a 1 begins migration 2":                                               "a begins step 2 in place of step 1",
		"a 0 answers customer/7 503":                                           "a answers a request for customer/7 with 503",
		"a 0 dies; b 0 answers customer/7 500":                                 "b answers a request for customer/7 with 500",
	} {
		var j judge
		for line := range strings.SplitSeq(log, ";") {
			j.read(parseEvent(line))
		}
		if got := strings.Join(j.faults, "; "); got != want {
			t.Errorf("%s: the judge says %q, want %q", log, got, want)
		}
	}
}
