package show

import (
	"fmt"
	"io"
	"sync"
)

// Lines writes whole lines from several goroutines.
type Lines struct {
	mu   sync.Mutex
	Out  io.Writer
	JSON bool
}

// Printf prints a text that has nothing more to say to a program.
func (l *Lines) Printf(format string, args ...any) {
	l.Tell(Event{Kind: "message"}, format, args...)
}

// Tell prints a text or, with --json, an event that has the text as its message.
func (l *Lines) Tell(e Event, format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if e.Message = fmt.Sprintf(format, args...); l.JSON {
		e.Print(l.Out)
		return
	}
	fmt.Fprintln(Fit(l.Out), e.Message)
}
