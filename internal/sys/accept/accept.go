// Package accept keeps a listener open when it fails to accept a connection. The servers of net/http
// and gRPC close their listener after most errors, even after a passing shortage of memory.
package accept

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"syscall"
	"time"

	"github.com/conchlock/conch/internal/sys/backoff"
)

const (
	minPause = 5 * time.Millisecond
	maxPause = time.Second
	// warnPause is the least time between two warnings.
	warnPause = time.Minute
)

// ErrEnded means that a listener was not closed, but will never accept a connection again.
var ErrEnded = errors.New("no more connections are accepted")

type retrying struct {
	net.Listener
	logger *slog.Logger
	open   context.Context // ends with Close
	shut   context.CancelFunc
	warned time.Time
}

// Retry returns a listener whose Accept logs a failure, pauses and tries again. Accept fails only after
// the listener was closed, or with ErrEnded, which it also logs. Only one goroutine may call Accept.
// The logger may be nil, and must not block.
func Retry(l net.Listener, logger *slog.Logger) net.Listener {
	r := &retrying{Listener: l, logger: cmp.Or(logger, slog.New(slog.DiscardHandler))}
	r.open, r.shut = context.WithCancel(context.Background())
	return r
}

// Accept implements net.Listener.
func (r *retrying) Accept() (net.Conn, error) {
	for pauses := (backoff.Backoff{Min: minPause, Max: maxPause}); ; {
		conn, err := r.Listener.Accept()
		switch {
		case err == nil, errors.Is(err, net.ErrClosed), errors.Is(err, ErrEnded):
			return conn, err
		case r.open.Err() != nil:
			return nil, net.ErrClosed
		case !mayPass(err):
			r.logger.Error("a listener has ended: restart this process", "error", err)
			return nil, fmt.Errorf("%w: %w", ErrEnded, err)
		case time.Since(r.warned) >= warnPause:
			r.warned = time.Now()
			r.logger.Warn("cannot accept a connection; trying again", "error", err)
		}
		pauses.Wait(r.open)
	}
}

// Close implements net.Listener.
func (r *retrying) Close() error {
	r.shut()
	return r.Listener.Close()
}

// mayPass reports whether an error comes from the system, and leaves the socket listening.
func mayPass(err error) bool {
	const wsaInvalid, wsaNotSocket = 10022, 10038 // EINVAL and ENOTSOCK on Windows
	number, ok := errors.AsType[syscall.Errno](err)
	return ok && !slices.Contains([]syscall.Errno{syscall.EBADF, syscall.EINVAL, syscall.ENOTSOCK, wsaInvalid, wsaNotSocket}, number)
}
