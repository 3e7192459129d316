package lock

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/sys/command"
)

// teller is how a command speaks on stderr: in text or, with --json, in events.
type teller struct {
	cmd  *cobra.Command
	tell func(show.Event) // prints an event
}

// newTeller returns a teller that prints each event or, without --json, its message.
func newTeller(cmd *cobra.Command) teller {
	return teller{cmd: cmd, tell: func(e show.Event) {
		if exit.JSON(cmd) {
			e.Print(cmd.ErrOrStderr())
			return
		}
		fmt.Fprintf(cmd.ErrOrStderr(), "conch %s: %s\n", cmd.Name(), e.Message)
	}}
}

// say prints a warning.
func (t teller) say(text string) { t.tell(show.Event{Kind: "warning", Message: text}) }

// record prints an event that people are not told of, or are told of in another way.
func (t teller) record(e show.Event) {
	if exit.JSON(t.cmd) {
		t.tell(e)
	}
}

// comment tells people what programs learn from a recorded event.
func (t teller) comment(format string, args ...any) {
	if !exit.JSON(t.cmd) {
		t.say(fmt.Sprintf(format, args...))
	}
}

// terminal returns where to show what only a person wants to see, if that is a terminal.
func (t teller) terminal() io.Writer {
	if exit.JSON(t.cmd) {
		return io.Discard
	}
	return t.cmd.ErrOrStderr()
}

// acquired records that the command is about to start.
func (t teller) acquired(hold *held) {
	for _, h := range hold.each {
		t.record(acquiredEvent(h))
	}
}

func acquiredEvent(h *conch.Hold) show.Event {
	e := show.Event{Kind: "acquired", Lock: h.Lock(), Token: uint64(h.Token()), Key: h.Key()}
	if h.Lowest() != h.Token() {
		e.Lowest = uint64(h.Lowest())
	}
	return e
}

// watchAsks tells the user when somebody asks for one of the locks, and then calls asked.
func (t teller) watchAsks(hold *held, asked func()) (stop func()) {
	over := make(chan struct{})
	for _, h := range hold.each {
		go func() {
			select {
			case <-h.Asked():
			case <-over:
				return
			}
			if h.Context().Err() != nil {
				return // The hold was ended by force, which is reported as a loss.
			}
			by, reason := h.AskedBy()
			text := fmt.Sprintf("%s asks for lock %q", by, h.Lock())
			if reason != "" {
				text += ": " + reason
			}
			t.tell(show.Event{Kind: "asked", Lock: h.Lock(), Token: uint64(h.Token()), By: by, Reason: reason, Message: text})
			asked()
		}()
	}
	return func() { close(over) }
}

// ended records what has become of the command, and of the hold.
func (t teller) ended(hold *held, r command.Result, unlocked error) {
	if r.Lost || errors.Is(unlocked, conch.ErrLost) {
		h := hold.lost()
		t.record(show.Event{Kind: "lost", Lock: h.Lock(), Token: uint64(h.Token()), Message: "the lock was lost: " + why(h).Error()})
	}
	t.record(show.Event{Kind: "ended", Lock: hold.Lock(), Token: uint64(hold.Token()), Key: hold.Key(), Code: &r.Code, Message: howEnded(r)})
}

// log returns where the peer in the background writes its warnings.
func (t teller) log() io.Writer {
	if exit.JSON(t.cmd) {
		return &warningLines{say: t.say}
	}
	return t.cmd.ErrOrStderr()
}

// warningLines turns each line that is written to it into a warning.
type warningLines struct {
	say  func(string)
	rest []byte // It is the beginning of the next line.
}

func (w *warningLines) Write(p []byte) (int, error) {
	w.rest = append(w.rest, p...)
	for {
		line, rest, whole := bytes.Cut(w.rest, []byte("\n"))
		if !whole {
			return len(p), nil
		}
		w.say(string(line))
		w.rest = rest
	}
}
