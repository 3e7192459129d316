package cron

import (
	"bytes"
	"io"
	"time"
)

// stallTime is how long the reader of the log may take for one line.
const stallTime = 5 * time.Second

// impatient is a writer that drops what it gets while an earlier write has stalled. A reader of the log that
// hangs must neither stop the jobs nor keep the runner from exiting. It is not safe for concurrent use.
type impatient struct {
	out     io.Writer
	pending chan struct{} // closed when the stalled write returns; nil if there is none
	dropped int
}

// resume returns how many writes were dropped, once the stalled one has returned. Otherwise it returns 0.
func (w *impatient) resume() (dropped int) {
	select {
	case <-w.pending:
		dropped, w.dropped, w.pending = w.dropped, 0, nil
	default:
	}
	return dropped
}

// await waits for a stalled write, but no longer than stallTime.
func (w *impatient) await() {
	if w.pending == nil {
		return
	}
	select {
	case <-w.pending:
	case <-time.After(stallTime):
	}
}

func (w *impatient) Write(p []byte) (int, error) {
	if w.pending != nil {
		w.dropped++
		return len(p), nil
	}
	done, own := make(chan struct{}), bytes.Clone(p)
	go func() {
		defer close(done)
		_, _ = w.out.Write(own) // Nobody could be told of an error.
	}()
	select {
	case <-done:
	case <-time.After(stallTime):
		w.pending = done
	}
	return len(p), nil
}
