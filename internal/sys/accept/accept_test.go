package accept

import (
	"errors"
	"log/slog"
	"net"
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// failing is a listener whose Accept fails until some time.
type failing struct {
	net.Listener
	number syscall.Errno
	until  time.Time
	calls  int
}

func (f *failing) Accept() (net.Conn, error) {
	if f.calls++; time.Now().Before(f.until) {
		return nil, &net.OpError{Op: "accept", Net: "tcp", Err: os.NewSyscallError("accept4", f.number)}
	}
	conn, _ := net.Pipe()
	return conn, nil
}

func (f *failing) Close() error { return nil }

// failFor returns two layers of Retry, as a port with TLS has them.
func failFor(d time.Duration, number syscall.Errno) (net.Listener, *failing, *strings.Builder) {
	below, log := &failing{number: number, until: time.Now().Add(d)}, new(strings.Builder)
	logger := slog.New(slog.NewTextHandler(log, nil))
	return Retry(Retry(below, logger), logger), below, log
}

func TestPassingFailure(t *testing.T) {
	for _, number := range []syscall.Errno{syscall.ENOMEM, syscall.ENOBUFS, syscall.EMFILE, syscall.EPROTO, syscall.EPERM} {
		synctest.Test(t, func(t *testing.T) {
			l, below, log := failFor(90*time.Second, number)
			if conn, err := l.Accept(); conn == nil || time.Since(below.until) > maxPause || below.calls > 100 {
				t.Errorf("%v: got %v after %d calls, %s after the failure", number, err, below.calls, time.Since(below.until))
			}
			if strings.Count(log.String(), number.Error()) != 2 {
				t.Errorf("want a warning in each of two minutes, got:\n%s", log)
			}
		})
	}
}

func TestEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _, log := failFor(time.Hour, syscall.EINVAL)
		if _, err := l.Accept(); !errors.Is(err, ErrEnded) || strings.Count(log.String(), syscall.EINVAL.Error()) != 1 {
			t.Errorf("got %v, and the log:\n%s", err, log)
		}
	})
}

func TestCloseDuringPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, _, log := failFor(time.Hour, syscall.ENOMEM)
		began := time.Now()
		time.AfterFunc(time.Minute, func() { _ = l.Close() })
		if _, err := l.Accept(); !errors.Is(err, net.ErrClosed) || time.Since(began) != time.Minute || strings.Contains(log.String(), "ERROR") {
			t.Errorf("got %v after %s, and the log:\n%s", err, time.Since(began), log)
		}
	})
}
