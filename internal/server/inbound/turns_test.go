package inbound

import (
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/testkit/certstest"
)

// pipes is a listener in memory.
type pipes struct {
	net.Listener
	backlog chan net.Conn
}

func (p pipes) Accept() (net.Conn, error) {
	if conn, ok := <-p.backlog; ok {
		return conn, nil
	}
	return nil, net.ErrClosed
}

func (p pipes) Close() error {
	close(p.backlog)
	return nil
}

func (p pipes) dial(t *testing.T) net.Conn {
	t.Helper()
	return p.dialFrom(t, 0)
}

// dialFrom connects from the host with a number.
func (p pipes) dialFrom(t *testing.T, host int) net.Conn {
	t.Helper()
	near, far := net.Pipe()
	t.Cleanup(func() { _ = near.Close() })
	p.backlog <- fromHost{far, host}
	return near
}

type fromHost struct {
	net.Conn
	host int
}

func (c fromHost) RemoteAddr() net.Addr {
	return &net.TCPAddr{IP: net.IPv4(192, 0, byte(c.host>>8), byte(c.host))}
}

// newDoor returns a door, and the first message of a program.
func newDoor(t *testing.T) (Door, []byte) {
	t.Helper()
	source, err := certs.Open(certs.Settings{Cert: certstest.New(t, t.TempDir()).Peer(t, "a")}, nil)
	if err != nil {
		t.Fatal(err)
	}
	near, far := net.Pipe()
	defer far.Close()
	go func() { _ = tls.Client(near, source.Client("a", "h2")).Handshake() }()
	hello := make([]byte, 1<<14)
	n, err := far.Read(hello)
	if err != nil {
		t.Fatal(err)
	}
	return Door{Certs: source, Logger: slog.New(slog.DiscardHandler)}, hello[:n]
}

// A batch of handshakes begins only when the other connections have been served. These clients never
// finish theirs, which holds up nobody.
func TestHandshakesTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		door, hello := newDoor(t)
		p := pipes{backlog: make(chan net.Conn)}
		s := Secure(p, door).(*secured)
		defer s.Close()
		s.awaitOthers = func() { <-time.After(time.Second) }
		for range handshakeBatch {
			_, _ = p.dial(t).Write(hello[:len(hello)-1]) // An incomplete message takes no turn.
		}
		var answered atomic.Int64
		for range 4 * handshakeBatch {
			conn := p.dial(t)
			go func() {
				_, _ = conn.Write(hello)
				if _, err := conn.Read(make([]byte, 1)); err == nil {
					answered.Add(1)
				}
			}()
		}
		for round := range int64(3) { // Close has to end the wait of the rest.
			if round > 0 {
				<-time.After(time.Second)
			}
			synctest.Wait()
			if got, want := answered.Load(), (round+1)*handshakeBatch; got != want {
				t.Errorf("round %d: %d programs have an answer, want %d", round, got, want)
			}
		}
	})
}

func TestFullDoorLetsProgramsWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		door, _ := newDoor(t)
		door.Plain = true
		p := pipes{backlog: make(chan net.Conn)}
		l := Secure(p, door)
		defer l.Close()
		for host := range maxHandshakes {
			p.dialFrom(t, host)
		}
		began, last := time.Now(), p.dial(t)
		if _, err := io.WriteString(last, "G"); err != nil || time.Since(began) != handshakeTime {
			t.Fatalf("after %s: %v", time.Since(began), err)
		}
		for range maxHandshakes - 1 { // Nobody accepts these, and Close must not wait for that.
			_, _ = io.WriteString(p.dial(t), "G")
		}
		p.dial(t)
		synctest.Wait()
	})
}

// A crowd of clients on one host waits its turn. A host without a certificate cannot pose as one.
func TestStrangerDoesNotFillTheDoor(t *testing.T) {
	for _, stranger := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			door, _ := newDoor(t)
			p := pipes{backlog: make(chan net.Conn)}
			l := Secure(p, door)
			defer l.Close()
			enter := func(host int) {
				go func() { _ = tls.Client(p.dialFrom(t, host), door.Certs.Client("a", "h2")).Handshake() }()
				if _, err := l.Accept(); err != nil {
					t.Fatal(err)
				}
			}
			if !stranger {
				enter(0)
			}
			for range maxHandshakes {
				p.dial(t)
			}
			began := time.Now()
			if enter(1); (time.Since(began) < time.Second) != stranger {
				t.Errorf("stranger: %v, and another client has waited for %s", stranger, time.Since(began))
			}
		})
	}
}

func TestStrangersDoNotFillTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		door, _ := newDoor(t)
		var log strings.Builder
		door.Logger = slog.New(slog.NewTextHandler(&log, nil))
		p := pipes{backlog: make(chan net.Conn)}
		defer Secure(p, door).Close()
		for round := 1; round <= 2; round++ {
			for host := range 100 {
				conn := p.dialFrom(t, host)
				_, _ = io.WriteString(conn, "G")
				_, _ = io.ReadAll(io.LimitReader(conn, int64(len(needsTLS))))
			}
			synctest.Wait()
			if lines := strings.Count(log.String(), "\n"); lines != 20*round {
				t.Errorf("round %d: %d lines", round, lines)
			}
			<-time.After(time.Minute)
		}
	})
}

func TestNoHandshakeAfterHangUp(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("not on Windows: it has no read that never waits, which hungUp needs")
	}
	door, hello := newDoor(t)
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	conn, err := net.DialTCP("tcp", nil, l.Addr().(*net.TCPAddr))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	_, _ = conn.Write(hello)
	_ = conn.CloseWrite()
	defer Secure(l, door).Close()
	const alert = 21 // This is the type of a record in TLS.
	if answer, _ := io.ReadAll(conn); len(answer) == 0 || answer[0] != alert {
		t.Errorf("the answer has %d bytes, and is no alert", len(answer))
	}
}

func TestResetIsNoRefusal(t *testing.T) {
	var log strings.Builder
	door, hello := newDoor(t)
	door.Logger = slog.New(slog.NewTextHandler(&log, nil))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	conn, err := net.DialTCP("tcp", nil, l.Addr().(*net.TCPAddr))
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		_, _ = conn.Write(hello)
		_, _ = conn.Read(make([]byte, 1))
		_ = conn.SetLinger(0)
		_ = conn.Close()
	}()
	accepted, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	s := Secure(pipes{backlog: make(chan net.Conn)}, door).(*secured)
	defer s.Close()
	s.room <- struct{}{}
	if s.admit(accepted); log.Len() > 0 {
		t.Errorf("the log has %s", &log)
	}
}
