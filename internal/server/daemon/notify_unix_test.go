//go:build unix

package daemon

import (
	"context"
	"log/slog"
	"net"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/view"
)

// What the environment says is for this process, and not for those that it starts.
func TestNotifierEnvironment(t *testing.T) {
	t.Chdir(t.TempDir()) // A socket's path is short.
	const path = "notify"
	manager, err := net.ListenPacket("unixgram", path)
	if err != nil {
		t.Fatal(err)
	}
	defer manager.Close()
	for _, tt := range []struct {
		socket, period, pid string
		watchdog            time.Duration
		want, warning       string
	}{
		{socket: path, period: "30000000", watchdog: 30 * time.Second},
		{socket: path},
		{socket: path, period: "30000000", pid: "1"},
		{period: "30000000"},
		{socket: path, period: "soon", want: "WATCHDOG_USEC=soon: it must be a number"},
		{socket: path, period: "0", want: "WATCHDOG_USEC=0: it must be a number"},
		{socket: path + "x", warning: "no such file"},
	} {
		t.Setenv("NOTIFY_SOCKET", tt.socket)
		t.Setenv("WATCHDOG_USEC", tt.period)
		t.Setenv("WATCHDOG_PID", tt.pid)
		var log strings.Builder
		n, err := NewNotifier(slog.New(slog.NewTextHandler(&log, nil)))
		switch {
		case tt.want != "":
			if err == nil || !strings.Contains(err.Error(), tt.want) {
				t.Errorf("%+v: %v", tt, err)
			}
		case tt.warning != "":
			if err != nil || n != nil || !strings.Contains(log.String(), tt.warning) {
				t.Errorf("%+v: %v, %v, and the log has %q", tt, n, err, &log)
			}
		case err != nil || (n == nil) != (tt.socket == ""):
			t.Errorf("%+v: %v, %v", tt, n, err)
		case n != nil && n.watchdog != tt.watchdog:
			t.Errorf("%+v: the watchdog waits for %s", tt, n.watchdog)
		}
		n.Close()
		for _, entry := range os.Environ() {
			if strings.HasPrefix(entry, "NOTIFY_") || strings.HasPrefix(entry, "WATCHDOG_") {
				t.Errorf("%+v: %s is left", tt, entry)
			}
		}
	}
}

// hanging is a peer that answers a few times, and then is stuck in a step.
type hanging struct {
	answers int
	freed   chan struct{}
}

func (h *hanging) Status() conch.Status {
	if h.answers--; h.answers < 0 {
		<-h.freed
	}
	return conch.Status{Name: "a", Voter: true, Health: view.Health{Reason: "it is\nwiped"}}
}

func (h *hanging) PeersChanged() <-chan struct{} { return nil }

// said counts what is said to a service manager, which is busy at first.
type said struct {
	net.Conn
	n    map[string]int
	busy int // for so many messages
}

func (s *said) Write(text []byte) (int, error) {
	if s.busy--; s.busy >= 0 {
		return 0, os.ErrDeadlineExceeded
	}
	s.n[string(text)]++
	return len(text), nil
}

func (s *said) SetWriteDeadline(time.Time) error { return nil }

// A peer that hangs in a step is silent, so that the watchdog ends it.
func TestNotifyHangs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		peer := &hanging{answers: 5, freed: make(chan struct{})}
		conn := &said{n: make(map[string]int)}
		n := &Notifier{conn: conn, watchdog: 10 * time.Second}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() { n.Run(ctx, peer, listening); close(done) }()
		time.Sleep(time.Hour)
		synctest.Wait()
		if got := conn.n["WATCHDOG=1"]; got != 2 {
			t.Errorf("of a peer that hangs after 10 s, it was said %d times that it is alive", got)
		}
		if got := conn.n["READY=1\nSTATUS=peer a is not ready: it is; wiped"]; got != 1 || len(conn.n) != 2 {
			t.Errorf("it was said: %v", conn.n)
		}
		cancel()
		close(peer.freed)
		<-done
	})
}

// That the peer is ready is said until the manager has heard it, and then no more.
func TestNotifyBusy(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		conn := &said{n: make(map[string]int), busy: 3}
		n := &Notifier{conn: conn}
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() { n.Run(ctx, &hanging{answers: 100}, listening); close(done) }()
		time.Sleep(time.Hour)
		cancel()
		<-done
		if got := conn.n["READY=1\nSTATUS=peer a is not ready: it is; wiped"]; got != 1 || len(conn.n) != 2 {
			t.Errorf("it was said: %v", conn.n)
		}
	})
}

func listening() error { return nil }

func TestNotifyAfterAListenerHasEnded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		conn := &said{n: make(map[string]int)}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		listener, end := context.WithTimeout(ctx, 12*time.Second)
		defer end()
		(&Notifier{conn: conn, watchdog: 10 * time.Second}).Run(ctx, &hanging{answers: 100}, listener.Err)
		if got := conn.n["WATCHDOG=1"]; got != 2 {
			t.Errorf("the watchdog was fed %d times, want 2", got)
		}
	})
}
