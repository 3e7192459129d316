package view

import (
	"fmt"
	"time"

	"github.com/conchlock/conch/internal/text/words"
)

// nextStep returns the one thing to do next to end a hold, and no later one. A forced unlock comes first,
// with the given introduction and reason. The flag --now can give the lock two holders, so it is offered only
// when a live holder has had the time to stop.
func (h *Holder) nextStep(lock, to, reason string, now time.Time) Action {
	switch r := h.Reservation; {
	case h.Token == 0:
		return Action{to + ", with the token that conch why shows", words.ForceUnlock(lock, 0, reason)}
	case r == nil:
		return Action{to, words.ForceUnlock(lock, h.Token, reason)}
	case r.Ended == "", !h.IsReservation() && h.Ended == "":
		return Action{to, words.ForceUnlock(lock, r.Token, reason)}
	case r.RenewedRecently(now), !h.IsReservation():
		return Action{"A live holder is told to stop within 10 seconds. Wait half a minute, and look again", "conch why " + words.LockForShell(lock)}
	default:
		return Action{
			"The owner has not released the lock. Check its machine. Only if its work has stopped",
			words.ForceUnlock(lock, r.Token, "its work has stopped") + " --now",
		}
	}
}

// NextStep says what to do next to take the lock from its holder. It returns the zero value if no holder
// answers, or if the hold is about to end. The step is meant for people, and its wording may change.
func (l *Lock) NextStep(now time.Time) Action {
	h := l.Holder
	if h == nil || h.Silent || h.Ended != "" && h.Reservation == nil {
		return Action{}
	}
	return h.nextStep(l.Name, "If the holder is stuck", "TEXT", now)
}

// NextStep is Lock.NextStep for the lock of a job, and the first step of its Advice. It returns the zero
// value if the job's state gives no reason to end a hold.
func (j *Job) NextStep(now time.Time) Action {
	h := j.holder()
	switch open := j.Running != nil || j.Unknown != nil; {
	case j.State == JobPaused && open:
		return h.nextStep(j.Name, "To end that run", "it is paused", now)
	case j.State == JobHung && j.Running != nil:
		return j.endHungRun("To end this run", now)
	case j.Overdue && j.Running != nil: // A run that has begun late does not count as hung.
		return j.endHungRun("If that run hangs", now)
	case !h.IsReservation():
	case j.Unknown != nil:
		return h.nextStep(j.Name, "To end that run", "it is silent", now)
	case j.State.Alarming() && !open:
		return h.nextStep(j.Name, "To end the reservation", "the job has to run", now)
	}
	return Action{}
}

// holder returns the hold of the job's open run, or else the reservation of its lock.
func (j *Job) holder() *Holder {
	h := &Holder{Token: j.Token, Reservation: j.Reservation}
	if r := j.Reservation; r != nil {
		if h.Ended = r.Ended; j.Running == nil && j.Unknown == nil {
			h.Token = r.Token
		}
	}
	return h
}

// endHungRun offers a forced unlock only under conch lock, which then kills its command. A program that
// takes the lock itself could go on beside the next run.
func (j *Job) endHungRun(to string, now time.Time) Action {
	if j.Running.underCommand() {
		return j.holder().nextStep(j.Name, to, "it hangs", now)
	}
	return Action{To: fmt.Sprintf("%s, end the job's process on %s, because a forced unlock stops no thread", to, j.Running.Host())}
}
