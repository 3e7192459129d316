package quick

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"
)

// TestConn holds that a quick connection does what others do.
func TestConn(t *testing.T) {
	t.Parallel()
	for network, addr := range map[string]string{"tcp": "127.0.0.1:0", "unix": filepath.Join(t.TempDir(), "s")} {
		t.Run(network, func(t *testing.T) {
			near, far := pair(t, network, addr)
			if _, plain := near.(interface{ SetReadBuffer(int) error }); plain && runtime.GOOS == "linux" {
				t.Error("it is not quick")
			}
			crossed(t, near, far)
			near.SetReadDeadline(time.Unix(1, 0))
			if n, err := near.Read(make([]byte, 1)); n != 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
				t.Errorf("after the deadline it reads %d bytes: %v", n, err)
			}
			near.SetReadDeadline(time.Time{})
			far.Close()
			if n, err := near.Read(make([]byte, 1)); n != 0 || err != io.EOF {
				t.Errorf("at the end it reads %d bytes: %v", n, err)
			}
			near.Close()
			if _, err := near.Read(make([]byte, 1)); !errors.Is(err, net.ErrClosed) || !strings.HasPrefix(err.Error(), "read "+network) {
				t.Errorf("Read when it is closed: %v", err)
			}
			if _, err := near.Write([]byte{1}); !errors.Is(err, net.ErrClosed) {
				t.Errorf("Write when it is closed: %v", err)
			}
		})
	}
}

// pair returns both ends of a connection.
func pair(t *testing.T, network, addr string) (near, far net.Conn) {
	t.Helper()
	l, err := net.Listen(network, addr)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	dialed, err := net.Dial(network, l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	accepted, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	near, far = Conn(dialed, false), Conn(accepted, true)
	t.Cleanup(func() { near.Close(); far.Close() })
	return near, far
}

// crossed sends more than a socket takes at once, both ways at the same time.
func crossed(t *testing.T, near, far net.Conn) {
	t.Helper()
	text := bytes.Repeat([]byte("0123456789abcdef"), 1<<18)
	errs := make(chan error, 2)
	for _, conn := range []net.Conn{near, far} {
		go func() {
			n, err := conn.Write(text)
			if err == nil && n != len(text) {
				err = io.ErrShortWrite
			}
			errs <- err
		}()
	}
	for _, conn := range []net.Conn{near, far} {
		got := make([]byte, len(text))
		if _, err := io.ReadFull(conn, got); err != nil || !bytes.Equal(got, text) {
			t.Errorf("it is read differently: %v", err)
		}
		if err := <-errs; err != nil {
			t.Error(err)
		}
	}
}
