package conch

import (
	"cmp"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/locker"
	"github.com/conchlock/conch/view"
)

// Option is an option for acquiring a lock.
type Option func(*settings)

// settings is what the options of a call amount to.
type settings struct {
	locker.Request
	jobSettings
}

// WithLabel describes the caller and its purpose to anyone who asks who holds the lock.
// The text is printable UTF-8 of at most MaxLabel bytes. The default names the user, host, process
// and program, as in "deploy@web1 (process 4711, worker)".
func WithLabel(text string) Option {
	return func(o *settings) { o.Label = text }
}

// WithTrace names the span in which the caller waits for the lock and holds it, in the
// format of the traceparent header of W3C Trace Context. Others can see it, so the span
// of a waiter can be linked to that of the holder that delayed it. It has at most
// MaxLabel bytes.
func WithTrace(traceparent string) Option {
	return func(o *settings) { o.Trace = traceparent }
}

// WithProgress makes Lock report what the caller is waiting for. It calls f with the
// caller's place in the queue, counted from 1, or 0 if it is not known, and with what
// is known about the lock. view.Lock.Explain turns that into a sentence.
//
// The first call comes after a short wait. Further calls follow whenever something
// changes, at most 20 times a second. They come one at a time, from another goroutine.
// Lock returns only when the last one has returned, so f must not wait for the lock. If
// the option is given twice, both functions are called.
//
// For a job (see Once), f is also called while the caller has the lock and waits to hear whether
// the run is done. The holder then has no Peer.
func WithProgress(f func(place int, l view.Lock)) Option {
	return func(o *settings) {
		before := o.Progress
		if before == nil {
			o.Progress = f
			return
		}
		o.Progress = func(place int, l view.Lock) {
			before(place, l)
			f(place, l)
		}
	}
}

// MaxLabel is the maximum length of a label, in bytes.
const MaxLabel = 200

// settings applies the options of the mutex, and then those of a call.
func (m *Mutex) settings(options []Option) settings {
	if len(m.options)+len(options) == 0 {
		return settings{} // This saves the allocation of s.
	}
	var s settings
	for _, set := range m.options {
		set(&s)
	}
	for _, set := range options {
		set(&s)
	}
	return s
}

// check returns what is wrong with the settings, or nil.
func (s *settings) check() error {
	return cmp.Or(s.checkJob(), algo.CheckText("label", s.Label), algo.CheckText("trace", s.Trace))
}
