package child

import (
	"bytes"
	"sync"
)

// Output collects what a process or a goroutine prints. It is safe for concurrent use, and its zero
// value is empty.
type Output struct {
	mu     sync.Mutex
	text   []byte
	next   int           // the offset of the first line that nextLine has not returned
	writes chan struct{} // closed by the next Write; nil if nobody waits
}

// Write implements io.Writer.
func (o *Output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.text = append(o.text, b...)
	if o.writes != nil {
		close(o.writes)
		o.writes = nil
	}
	return len(b), nil
}

// String returns all that was printed so far.
func (o *Output) String() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return string(o.text)
}

// Bytes is like String.
func (o *Output) Bytes() []byte { return []byte(o.String()) }

// Len returns the number of bytes that were printed so far.
func (o *Output) Len() int { return len(o.String()) }

// grown returns a channel that is closed when more is printed.
func (o *Output) grown() <-chan struct{} {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.writes == nil {
		o.writes = make(chan struct{})
	}
	return o.writes
}

// nextLine returns each complete line once.
func (o *Output) nextLine() (line string, found bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	text, _, found := bytes.Cut(o.text[o.next:], []byte("\n"))
	if !found {
		return "", false
	}
	o.next += len(text) + 1
	return string(text), true
}
