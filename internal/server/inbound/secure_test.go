package inbound

import (
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/testkit/certstest"
)

// With certificates any address is served at. At a loopback address programs may still come
// without TLS, as they did before the peer had any; elsewhere they may not.
func TestServeSecurely(t *testing.T) {
	t.Parallel()
	authority := certstest.New(t, t.TempDir())
	source := func(cert string) *certs.Source {
		s, err := certs.Open(certs.Settings{Cert: cert}, nil)
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	door := Door{Certs: source(authority.Peer(t, "a")), Logger: slog.New(slog.DiscardHandler)}
	program := source(authority.Program(t, "report"))
	for addr, plain := range map[string]bool{"127.0.0.1:0": true, "0.0.0.0:0": false} {
		l, err := ListenTCP(addr, door)
		if err != nil {
			t.Fatal(err)
		}
		_, port, _ := net.SplitHostPort(l.Addr().String())
		silent, err := net.Dial("tcp", "127.0.0.1:"+port) // holds nobody up, not even Close
		if err != nil {
			t.Fatal(err)
		}
		defer silent.Close()
		go func() {
			for {
				conn, err := l.Accept()
				if err != nil {
					return
				}
				io.WriteString(conn, "welcome")
				conn.Close()
			}
		}()
		hears := func(conn net.Conn, err error) string {
			t.Helper()
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			io.WriteString(conn, "GET / HTTP/1.1\r\n\r\n")
			text, _ := io.ReadAll(conn)
			return string(text)
		}
		if text := hears(tls.Dial("tcp", "127.0.0.1:"+port, program.Client("a", "h2"))); text != "welcome" {
			t.Errorf("%s: with a certificate: %q", addr, text)
		}
		if text := hears(net.Dial("tcp", "127.0.0.1:"+port)); (text == "welcome") != plain || !plain && !strings.HasPrefix(text, "HTTP/1.1 426 ") {
			t.Errorf("%s: without TLS: %q", addr, text)
		}
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	}
}

// Refusals that differ only in the program's port are logged once.
func TestRefusalIsSaidOnce(t *testing.T) {
	var log strings.Builder
	s := &secured{door: Door{Logger: slog.New(slog.NewTextHandler(&log, nil))}, begun: make(map[net.Conn]struct{})}
	conn, _ := net.Pipe()
	defer conn.Close()
	for port := range 3 {
		s.refused(conn, &net.OpError{Op: "read", Net: "tcp", Addr: &net.TCPAddr{Port: port}, Err: os.ErrDeadlineExceeded})
	}
	if n := strings.Count(log.String(), "i/o timeout"); n != 1 {
		t.Errorf("it is logged %d times:\n%s", n, &log)
	}
}
