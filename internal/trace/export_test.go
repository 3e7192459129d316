package trace

import "os"

const (
	SegmentsKept = segmentsKept
	LogMax       = logMax
)

// Done is closed when the goroutine of the log has ended.
func (l *Log) Done() <-chan struct{} { return l.done }

// SwapFile makes the writer use another file, and returns the one that it had.
func (w *Writer) SwapFile(file *os.File) *os.File {
	w.file, file = file, w.file
	return file
}
