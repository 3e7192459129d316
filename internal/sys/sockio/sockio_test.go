package sockio_test

import (
	"bytes"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch/internal/sys/sockio"
	"github.com/conchlock/conch/internal/testkit/system"
)

func pair(t *testing.T) (near, far *net.TCPConn) {
	t.Helper()
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if near, err = net.DialTCP("tcp", nil, l.Addr().(*net.TCPAddr)); err == nil {
		far, err = l.AcceptTCP()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = errors.Join(near.Close(), far.Close()) })
	return near, far
}

// The message is larger than the buffers of a socket, so both sides have to wait.
func TestBytesArriveWhole(t *testing.T) {
	near, far := pair(t)
	a, b := net.Pipe()
	for _, ends := range [][2]net.Conn{{near, far}, {a, b}} {
		sent, written := bytes.Repeat([]byte("0123456789"), 2<<20), make(chan error)
		go func() {
			n, err := sockio.Wrap(ends[0]).Write(sent)
			if n != len(sent) {
				err = errors.Join(err, io.ErrShortWrite)
			}
			written <- errors.Join(err, ends[0].Close())
		}()
		got, err := io.ReadAll(sockio.Wrap(ends[1]))
		if err = errors.Join(err, <-written); err != nil || !bytes.Equal(got, sent) {
			t.Errorf("%T: %d of %d bytes arrived: %v", ends[0], len(got), len(sent), err)
		}
	}
}

func TestErrorsAreThoseOfPackageNet(t *testing.T) {
	system.SkipUnderWine(t, "it reports a reset as the end of the input, now and then")
	for name, spoil := range map[string]func(near, far *net.TCPConn) error{
		"deadline": func(near, _ *net.TCPConn) error { return near.SetDeadline(time.Unix(1, 0)) },
		"closed":   func(near, _ *net.TCPConn) error { return near.Close() },
		"reset":    func(_, far *net.TCPConn) error { return errors.Join(far.SetLinger(0), far.Close()) },
	} {
		failures := func(wrap func(net.Conn) net.Conn) string {
			near, far := pair(t)
			if err := spoil(near, far); err != nil {
				t.Fatal(err)
			}
			_, read := wrap(near).Read(make([]byte, 1))
			_, write := wrap(near).Write([]byte{0})
			if read == nil || write == nil {
				t.Fatalf("%s: Read returns %v, and Write %v", name, read, write)
			}
			return strings.NewReplacer(near.LocalAddr().String(), "near", near.RemoteAddr().String(), "far").Replace(errors.Join(read, write).Error())
		}
		want := failures(func(c net.Conn) net.Conn { return c })
		if got := failures(func(c net.Conn) net.Conn { return sockio.Wrap(c) }); got != want {
			t.Errorf("%s: got\n%s\nwant\n%s", name, got, want)
		}
	}
}
