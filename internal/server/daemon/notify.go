package daemon

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/conchlock/conch"
)

// Notifier tells the service manager that has started this process how it is, as
// sd_notify(3) says. It connects once: a peer that is out of file descriptors still
// says that it is alive. A nil one tells nobody.
type Notifier struct {
	conn     net.Conn
	watchdog time.Duration // how long it may be silent; 0: for ever
}

// notifyTime is how long a message may take; the manager reads quickly, or not at all.
const notifyTime = time.Second

// NewNotifier reads the environment, and takes out of it what is for this process
// alone. A socket that cannot be reached only causes a warning: a container may inherit the
// variable without the socket.
func NewNotifier(logger *slog.Logger) (*Notifier, error) {
	path, period, pid := os.Getenv("NOTIFY_SOCKET"), os.Getenv("WATCHDOG_USEC"), os.Getenv("WATCHDOG_PID")
	for _, name := range []string{"NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID"} {
		os.Unsetenv(name)
	}
	if path == "" {
		return nil, nil
	}
	conn, err := net.Dial("unixgram", path)
	if err != nil {
		logger.Warn("cannot reach the service manager at NOTIFY_SOCKET, so it will not learn that the peer is ready", "error", err)
		return nil, nil
	}
	n := &Notifier{conn: conn}
	if period != "" && (pid == "" || pid == strconv.Itoa(os.Getpid())) {
		us, err := strconv.ParseInt(period, 10, 64)
		if err != nil || us <= 0 || us > int64(24*time.Hour/time.Microsecond) {
			conn.Close()
			return nil, fmt.Errorf("WATCHDOG_USEC=%s: it must be a number of microseconds, at most a day", period)
		}
		n.watchdog = time.Duration(us) * time.Microsecond
	}
	return n, nil
}

// Close ends the connection to the manager.
func (n *Notifier) Close() {
	if n != nil {
		n.conn.Close()
	}
}

// say sends one message, and returns whether the manager has it. That it has not is no
// reason to end: the manager decides what becomes of a service that it does not hear.
func (n *Notifier) say(format string, args ...any) bool {
	n.conn.SetWriteDeadline(time.Now().Add(notifyTime))
	_, err := fmt.Fprintf(n.conn, format, args...)
	return err == nil
}

// ExtendStart keeps the manager from giving up on the start, until the returned function is called.
func (n *Notifier) ExtendStart(status string) (stop func()) {
	if n == nil {
		return func() {}
	}
	const period = 10 * time.Second
	stopped, done := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(done)
		for tick := time.Tick(period); ; {
			select {
			case <-stopped:
				return
			case <-tick:
				n.say("EXTEND_TIMEOUT_USEC=%d\nSTATUS=%s", (3 * period).Microseconds(), status)
			}
		}
	}()
	return func() {
		close(stopped)
		<-done
	}
}

// Observed is what Run looks at: a conch.Peer.
type Observed interface {
	Status() conch.Status
	PeersChanged() <-chan struct{}
}

// Run says that the peer serves, how it is whenever that changes, and, for the
// watchdog, that it still takes steps: Status waits for the step that is under way, so
// a peer that hangs in one is silent. So is a peer for which listenErr returns an error. When ctx
// ends it says that the peer stops.
//
// READY=1 and the watchdog do not depend on the peer's health. A peer that is not ready has to
// keep running, so that it can be repaired.
func (n *Notifier) Run(ctx context.Context, peer Observed, listenErr func() error) {
	if n == nil {
		return
	}
	tick := time.Tick(n.watchdog / 2) // nil without a watchdog
	said, ready := "", false
	for {
		changed := peer.PeersChanged() // before Status, so that no change is missed
		s := peer.Status()
		text := "not ready: " + s.Health.Reason
		if s.Health.Ready {
			text = "ready: " + s.Summary()
		}
		text = oneLine(fmt.Sprintf("peer %s is %s", s.Name, text))
		var again <-chan time.Time
		switch {
		case !ready: // without that, the manager ends the peer
			if ready = n.say("READY=1\nSTATUS=%s", text); !ready {
				again = time.After(notifyTime)
			}
		case text != said:
			n.say("STATUS=%s", text)
		}
		said = text
		select {
		case <-again:
		case <-ctx.Done():
			n.say("STOPPING=1\nSTATUS=stopping: waiting until its programs have released their locks")
			return
		case <-changed:
		case <-tick:
			peer.Status()
			if listenErr() == nil {
				n.say("WATCHDOG=1")
			}
		}
	}
}

// oneLine replaces the line breaks in a text, which may quote another peer.
func oneLine(text string) string { return strings.ReplaceAll(text, "\n", "; ") }
