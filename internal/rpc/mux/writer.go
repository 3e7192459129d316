package mux

import (
	"net"
	"runtime"
	"sync"
	"time"

	"github.com/conchlock/conch/internal/sys/sockio"
)

// crowd is the number of open calls from which their frames share writes. A keep-alive that waits and one
// other call are no crowd.
const crowd = 3

// writer writes frames. There is no goroutine for it while the other side reads:
// whoever has a frame writes it, and what others have meanwhile. If the connection
// does not take it at once, a goroutine goes on, for at most patience. It writes all to a
// connection that cannot be asked to take what it can: one with TLS is broken by a Write that
// runs out of time.
type writer struct {
	conn     *sockio.Conn
	patience time.Duration

	mu      sync.Mutex
	changed sync.Cond // less is pending, or the end
	pending []byte
	spare   []byte // to be used again
	writing bool   // somebody is at it
	corked  bool   // frames wait for uncork
	err     error  // the first; nothing is written any more
}

func newWriter(conn net.Conn, patience time.Duration) *writer {
	w := &writer{conn: sockio.Wrap(conn), patience: patience}
	w.changed.L = &w.mu
	return w
}

// write sends a frame, or sees to it that it is sent.
func (w *writer) write(k kind, id uint64, parts ...[]byte) error {
	return w.writeAmong(1, k, id, parts...)
}

// writeAmong is write for one of so many open calls. In a crowd, it first lets the goroutines that are ready
// to run add their frames.
func (w *writer) writeAmong(calls int, k kind, id uint64, parts ...[]byte) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err != nil {
		return w.err
	}
	w.pending = appendFrame(w.pending, k, id, parts...)
	if w.writing || w.corked {
		return nil
	}

	w.writing = true
	if calls >= crowd {
		w.mu.Unlock()
		runtime.Gosched()
		w.mu.Lock()
	}
	w.start()
	return w.err
}

// cork holds all frames back until uncork, so that they leave in one write.
func (w *writer) cork() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.corked = true
}

func (w *writer) uncork() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.uncorkLocked()
}

func (w *writer) uncorkLocked() {
	w.corked = false
	if !w.writing && len(w.pending) > 0 {
		w.writing = true
		w.start()
	}
}

// start writes what the connection takes at once, and leaves the rest to a goroutine. The caller holds w.mu,
// and has set w.writing.
func (w *writer) start() {
	rest := w.drain(true, nil)
	if rest == nil {
		return
	}
	go func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.drain(false, rest)
		_ = w.conn.SetWriteDeadline(time.Time{}) // It would also count for later tries. If this fails, so do they.
	}()
}

// drain writes what is pending, after rest, until nothing is. If it has but a moment,
// it returns what is left of a piece; else a piece that takes too long is the end. w.mu
// is held, but not while it writes.
func (w *writer) drain(brief bool, rest []byte) []byte {
	for w.err == nil && len(rest)+len(w.pending) > 0 {
		if len(rest) == 0 {
			rest, w.pending = w.pending, w.spare[:0]
			w.spare = nil
		}
		send := w.conn.Write
		switch {
		case brief:
			send = func(b []byte) (int, error) { return w.conn.TryWrite(b), nil }
		default:
			w.conn.SetWriteDeadline(time.Now().Add(w.patience)) // if it fails, so does Write
		}
		w.mu.Unlock()
		n, err := send(rest)
		w.mu.Lock()
		switch {
		case brief && n < len(rest):
			return rest[n:] // still writing
		case err == nil:
			if cap(rest) <= keptBuffer {
				w.spare = rest
			}
			rest = nil
			w.changed.Broadcast()
		case w.err == nil:
			w.err, w.pending = err, nil
		}
	}
	w.writing = false
	w.changed.Broadcast()
	return nil
}

// room waits until at most so many bytes are pending.
func (w *writer) room(n int) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.pending) > n {
		w.uncorkLocked()
	}
	for w.err == nil && len(w.pending) > n {
		w.changed.Wait()
	}
	return w.err
}

// hurry gives what is pending less time, from now on.
func (w *writer) hurry(limit time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.patience = limit
	w.conn.SetWriteDeadline(time.Now().Add(limit))
}

// close closes the connection. What is pending has a time limit.
func (w *writer) close(limit time.Duration, why error) {
	w.hurry(limit)
	w.mu.Lock()
	defer w.mu.Unlock()
	for w.writing {
		w.changed.Wait()
	}
	if w.err == nil {
		w.err = why
	}
	w.conn.Close()
}
