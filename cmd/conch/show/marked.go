package show

import (
	"bytes"
	"io"
)

// EventMark precedes an event that shares a pipe with a job's output. It is the record separator of RFC 7464.
const EventMark = '\x1e'

// PrintMarked prints EventMark and the event, in one write.
func (e Event) PrintMarked(out io.Writer) {
	line := bytes.NewBuffer([]byte{EventMark})
	e.Print(line)
	_, _ = line.WriteTo(out) // A log that is gone must not end the job.
}
