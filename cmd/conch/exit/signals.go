package exit

import (
	"context"
	"os"
	"os/signal"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/conchlock/conch/internal/sys/command"
)

// signals are what ends the context of a command. It is in that context, by signalsKey.
type signals struct {
	interrupts, hangUp chan os.Signal
	ignored            bool         // the interrupt was, when the process was started
	by                 atomic.Int32 // the signal that has ended the context
	lent               atomic.Bool  // somebody else deals with them
	last               atomic.Int32 // the last one that came meanwhile
	reloads            atomic.Bool  // SIGHUP ends nothing, unless the terminal was closed
	terminal           bool         // there was one when reloads was set

	ended <-chan struct{} // closed when a signal has ended the context
}

type signalsKey struct{}

// sameInterrupt is how long after an interrupt another one is the same: timeout and make
// send one to the process, and one to its group.
const sameInterrupt = 100 * time.Millisecond

// interruptible returns a context that ends at the first interrupt, or when the
// terminal is closed. A second interrupt ends the process at once. A hangup that was
// ignored when the process was started (by nohup, say) stays ignored.
func interruptible() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	s := &signals{interrupts: make(chan os.Signal, 2), hangUp: make(chan os.Signal, 1), ignored: signal.Ignored(os.Interrupt)}
	s.ended = ctx.Done()
	signal.Notify(s.interrupts, os.Interrupt, syscall.SIGTERM)
	if !signal.Ignored(syscall.SIGHUP) {
		signal.Notify(s.hangUp, syscall.SIGHUP)
	}
	go func() {
		var again time.Time
		for {
			var by os.Signal
			select {
			case by = <-s.interrupts:
			case by = <-s.hangUp: // it may come twice: from the system and from the shell
				if !again.IsZero() || s.reloading() {
					continue
				}
			}
			switch {
			case s.lent.Load():
				s.last.Store(int32(by.(syscall.Signal)))
			case again.IsZero():
				again = time.Now().Add(sameInterrupt)
				s.by.Store(int32(by.(syscall.Signal)))
				cancel()
			case time.Now().After(again):
				command.Die(by.(syscall.Signal))
			}
		}
	}()
	return context.WithValue(ctx, signalsKey{}, s)
}

// endTime is how long a command that holds nothing gets to end by itself after a signal.
const endTime = time.Second

// HoldsNothing says that from now on, the command has nothing to give back, to remove or to finish. The first
// signal then ends the process even if the command does not notice it, as while it writes to a full pipe.
func HoldsNothing(ctx context.Context) {
	s, ok := ctx.Value(signalsKey{}).(*signals)
	if !ok {
		return
	}

	go func() {
		<-s.ended
		time.Sleep(endTime)
		command.Die(syscall.Signal(s.by.Load()))
	}()
}

// ListenAsJob has signals do to a command that waits what they will do to the one that
// it is to run: an interrupt is ignored in the background of a script, and SIGQUIT, which
// has Go's runtime show what it is at, is an interrupt.
func ListenAsJob(ctx context.Context) {
	s, ok := ctx.Value(signalsKey{}).(*signals)
	if !ok {
		return
	}
	if s.ignored { // shells have both ignored, and Go's runtime tells only of the one
		signal.Ignore(os.Interrupt, syscall.SIGQUIT)
		return
	}
	signal.Notify(s.interrupts, syscall.SIGQUIT)
}

// ListenAsService has SIGHUP end nothing, because it asks a service to read its settings
// again. Closing the terminal still ends the context.
func ListenAsService(ctx context.Context) {
	if s, ok := ctx.Value(signalsKey{}).(*signals); ok {
		s.terminal = hasTerminal()
		s.reloads.Store(true)
	}
}

// Reloads reports whether a SIGHUP that comes now ends nothing. See [ListenAsService].
func Reloads(ctx context.Context) bool {
	s, ok := ctx.Value(signalsKey{}).(*signals)
	return ok && s.reloading()
}

func (s *signals) reloading() bool { return s.reloads.Load() && (!s.terminal || hasTerminal()) }

// hasTerminal reports whether the process has a controlling terminal that is not hung up.
func hasTerminal() bool {
	f, err := os.Open("/dev/tty")
	return err == nil && f.Close() == nil
}

// LendSignals leaves signals to somebody else, who listens already, or takes them back.
// There is no moment in which one ends the process as it is, with a lock that it holds.
func LendSignals(ctx context.Context, lent bool) {
	if s, ok := ctx.Value(signalsKey{}).(*signals); ok {
		s.lent.Store(lent)
	}
}

// SentToUs says that a signal came while somebody else dealt with them. A service manager
// sends one to each process of a service, and the command may be the first to get it.
func SentToUs(ctx context.Context, sig syscall.Signal) bool {
	s, ok := ctx.Value(signalsKey{}).(*signals)
	return ok && sig != 0 && s.last.Load() == int32(sig)
}

// Interrupted is the error of a command whose context has ended. The process ends by the
// signal that has ended it.
func Interrupted(ctx context.Context, err error) error {
	if s, ok := ctx.Value(signalsKey{}).(*signals); ok && s.by.Load() != 0 {
		by := syscall.Signal(s.by.Load())
		return Error{Code: 128 + int(by), Err: err, Signal: by}
	}
	return With(interrupted, err)
}

// Told says that a signal to end came while somebody else dealt with them, whatever the
// command has made of it.
func Told(ctx context.Context) bool {
	s, ok := ctx.Value(signalsKey{}).(*signals)
	return ok && s.last.Load() != 0
}
