package call_test

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/net/http2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/conchlock/conch/internal/transport/call"
)

const (
	method = "/test.Echo/Call"
	limit  = 8 << 20
)

// stream is one side of a call, by either package.
type stream interface {
	SendMsg(m any) error
	RecvMsg(m any) error
}

// door gives calls to handler that package call can take, and leaves the others to package grpc.
type door struct {
	credentials.TransportCredentials
	handler func(stream) error
	taken   chan string // the methods of those that it took
}

func (d door) ServerHandshake(conn net.Conn) (net.Conn, credentials.AuthInfo, error) {
	c, name, other, err := call.Accept(conn, limit)
	if err != nil {
		return nil, nil, io.EOF
	}
	if c == nil {
		return d.TransportCredentials.ServerHandshake(other)
	}
	d.taken <- name
	defer conn.Close()
	conn.SetDeadline(time.Time{})
	c.Finish(d.handler(c))
	return nil, nil, credentials.ErrConnDispatched
}

// serve starts a server of package grpc, behind a door or not.
func serve(t *testing.T, own bool, handler func(stream) error) (addr string, taken chan string) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	options := []grpc.ServerOption{
		grpc.MaxRecvMsgSize(limit), grpc.MaxSendMsgSize(limit), grpc.WaitForHandlers(true),
		grpc.UnknownServiceHandler(func(_ any, s grpc.ServerStream) error { return handler(s) }),
	}
	taken = make(chan string, 10)
	if own {
		options = append(options, grpc.Creds(door{insecure.NewCredentials(), handler, taken}))
	}
	server := grpc.NewServer(options...)
	served := make(chan error)
	go func() { served <- server.Serve(l) }()
	t.Cleanup(func() {
		server.Stop()
		<-served
	})
	return l.Addr().String(), taken
}

// dial begins a call by package call or by package grpc.
func dial(t *testing.T, ctx context.Context, own bool, addr string) stream {
	t.Helper()
	if own {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		c, err := call.New(ctx, conn, limit)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.Close)
		if err := c.Begin(ctx, addr, method); err != nil {
			t.Fatal(err)
		}
		return c
	}
	conn, err := grpc.NewClient("passthrough:///"+addr, grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(limit), grpc.MaxCallSendMsgSize(limit)))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	s, err := conn.NewStream(ctx, &grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, method)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// pairs runs a test between all clients and servers of which at least one is of package call.
func pairs(t *testing.T, handler func(stream) error, test func(t *testing.T, ctx context.Context, client stream)) {
	for _, p := range []struct {
		name           string
		client, server bool
	}{{"call to call", true, true}, {"call to grpc", true, false}, {"grpc to call", false, true}} {
		t.Run(p.name, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			addr, taken := serve(t, p.server, handler)
			test(t, ctx, dial(t, ctx, p.client, addr))
			if want := p.client && p.server; want != (len(taken) == 1) {
				t.Errorf("%d calls were taken by package call", len(taken))
			} else if want {
				if name := <-taken; name != method {
					t.Errorf("the method is %q", name)
				}
			}
		})
	}
}

// echo answers each message with the same.
func echo(s stream) error {
	came := make(chan *wrapperspb.BytesValue, 1000)
	go func() {
		defer close(came)
		for {
			m := new(wrapperspb.BytesValue)
			if s.RecvMsg(m) != nil {
				return
			}
			came <- m
		}
	}()
	for m := range came {
		s.SendMsg(m) // fails when the call has ended, as RecvMsg does
	}
	return nil
}

// Messages of all sizes arrive as they were, also more of them than anybody takes at once.
func TestMessages(t *testing.T) {
	pairs(t, echo, func(t *testing.T, _ context.Context, client stream) {
		random := rand.New(rand.NewPCG(1, 1))
		var sizes []int
		for range 200 {
			sizes = append(sizes, random.IntN(200))
		}
		sizes = append(sizes, 0, 16<<10-8, 16<<10, 64<<10, 100_000, 5<<20, 1, 6<<20, 0)
		sent := make(chan error, 1)
		text := func(size int) []byte { return slices.Repeat([]byte{byte(size), 7, 0}, size/3+1)[:size] }
		go func() {
			for _, size := range sizes {
				if err := client.SendMsg(wrapperspb.Bytes(text(size))); err != nil {
					sent <- err
					return
				}
			}
			sent <- nil
		}()
		for i, size := range sizes {
			var m wrapperspb.BytesValue
			if err := client.RecvMsg(&m); err != nil {
				t.Fatalf("message %d, of %d bytes: %v", i, size, err)
			}
			if !slices.Equal(m.Value, text(size)) {
				t.Fatalf("message %d, of %d bytes, has come with %d, or others", i, size, len(m.Value))
			}
		}
		if err := <-sent; err != nil {
			t.Error(err)
		}
	})
}

// How a server ends a call comes to the client, also when much of what the client says is not read.
func TestStatus(t *testing.T) {
	for name, want := range map[string]error{
		"in good order": nil,
		"for a reason":  status.Error(codes.FailedPrecondition, "50 % of\nthe „peers“ + others/more?\x00"),
	} {
		t.Run(name, func(t *testing.T) {
			handler := func(s stream) error {
				s.RecvMsg(new(wrapperspb.BytesValue))
				s.SendMsg(wrapperspb.Bytes([]byte("last")))
				return want
			}
			pairs(t, handler, func(t *testing.T, _ context.Context, client stream) {
				for range 50 {
					client.SendMsg(wrapperspb.Bytes(make([]byte, 1000))) // may fail, when the call has ended
				}
				var m wrapperspb.BytesValue
				if err := client.RecvMsg(&m); err != nil || string(m.Value) != "last" {
					t.Fatalf("got %q, %v", m.Value, err)
				}
				err := client.RecvMsg(&m)
				if want == nil && err != io.EOF || want != nil && (status.Code(err) != codes.FailedPrecondition || status.Convert(err).Message() != status.Convert(want).Message()) {
					t.Errorf("the call ended with %v, want %v", err, want)
				}
				if err := client.SendMsg(&m); err != io.EOF {
					t.Errorf("after the end, SendMsg returned %v", err)
				}
			})
		})
	}
}

// A sender must wait while the other side does not read, until the call ends.
func TestUnread(t *testing.T) {
	begun, over := make(chan struct{}), make(chan struct{})
	unread := func(stream) error {
		begun <- struct{}{}
		<-over
		return nil
	}
	for _, own := range []bool{true, false} {
		addr, _ := serve(t, own, unread)
		c := dial(t, t.Context(), true, addr).(*call.Call)
		<-begun
		go c.RecvMsg(new(wrapperspb.BytesValue)) // hears how much may be sent
		const size = 16 << 10
		sent, ended := make(chan int), make(chan error)
		go func() {
			for {
				if err := c.SendMsg(wrapperspb.Bytes(make([]byte, size))); err != nil {
					close(sent)
					ended <- err
					return
				}
				sent <- size
			}
		}()
		total := <-sent + <-sent
		c.Close()
		for n := range sent {
			total += n
		}
		if err := <-ended; err != io.EOF {
			t.Errorf("SendMsg returned %v", err)
		}
		if total > 20<<20 {
			t.Errorf("%d bytes were sent to who reads nothing", total)
		}
		over <- struct{}{}
	}
}

// A call breaks when its context ends.
func TestContext(t *testing.T) {
	addr, _ := serve(t, true, echo)
	ctx, cancel := context.WithCancel(t.Context())
	c := dial(t, ctx, true, addr)
	failed := make(chan error)
	go func() { failed <- c.RecvMsg(new(wrapperspb.BytesValue)) }()
	cancel()
	if err := <-failed; err != context.Canceled {
		t.Errorf("RecvMsg returned %v", err)
	}

	l, err := net.Listen("tcp", "127.0.0.1:0") // accepts, and says nothing
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	conn, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	why := errors.New("enough")
	ctx, stop := context.WithTimeoutCause(t.Context(), 10*time.Millisecond, why)
	defer stop()
	if _, err := call.New(ctx, conn, limit); err != why {
		t.Errorf("New returned %v", err)
	}
}

// If the other side is not a gRPC server, the error says what it sent instead.
func TestNoServer(t *testing.T) {
	const settings = "\x00\x00\x00\x04\x00\x00\x00\x00\x00"
	for _, c := range []struct{ name, says, want string }{
		{"nothing", "", "it has hung up"},
		{"HTTP/1", "HTTP/1.1 400 Bad Request\r\n\r\n", "HTTP/1.1"},
		{"another frame", "\x00\x00\x08\x06\x00\x00\x00\x00\x0012345678", "it does not speak HTTP/2"},
		{"data before headers", settings + "\x00\x00\x01\x00\x00\x00\x00\x00\x01x", "it does not speak as gRPC does"},
		{"another web page", settings + "\x00\x00\x01\x01\x05\x00\x00\x00\x01\x8d", `HTTP status "404"`},
		{"farewell", settings + "\x00\x00\x0b\x07\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x0bfed", `ENHANCE_YOUR_CALM "fed"`},
		{"reset", settings + "\x00\x00\x04\x03\x00\x00\x00\x00\x01\x00\x00\x00\x07", "it has broken the call off: REFUSED_STREAM"},
		{"a compressed message", settings + "\x00\x00\x13\x01\x04\x00\x00\x00\x01\x88\x5f\x10application/grpc" + "\x00\x00\x05\x00\x00\x00\x00\x00\x01\x01\x00\x00\x00\x00", "compressed"},
		{"a large message", settings + "\x00\x00\x13\x01\x04\x00\x00\x00\x01\x88\x5f\x10application/grpc" + "\x00\x00\x05\x00\x00\x00\x00\x00\x01\x00\x7f\x00\x00\x00", "2130706432 bytes, and 8388608 are the limit"},
	} {
		t.Run(c.name, func(t *testing.T) {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			go func() {
				if conn, err := l.Accept(); err == nil {
					io.WriteString(conn, c.says)
					conn.(*net.TCPConn).CloseWrite()
					io.Copy(io.Discard, conn)
					conn.Close()
				}
			}()
			conn, err := net.Dial("tcp", l.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			client, err := call.New(t.Context(), conn, limit)
			if err == nil {
				defer client.Close()
				if err = client.Begin(t.Context(), "x", method); err == nil {
					err = client.RecvMsg(new(wrapperspb.BytesValue))
				}
			}
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want %q", err, c.want)
			}
		})
	}
}

// stranger speaks frames of HTTP/2 to a server, and marks its connection as one for one call.
func stranger(t *testing.T, addr string, settings ...http2.Setting) *http2.Framer {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	io.WriteString(conn, http2.ClientPreface)
	f := http2.NewFramer(conn, conn)
	f.WriteSettings(append(settings, http2.Setting{ID: call.Alone, Val: 1})...)
	f.WriteHeaders(http2.HeadersFrameParam{StreamID: 1, BlockFragment: []byte("\x04\x02/x"), EndHeaders: true})
	return f
}

// A server does not wait for ever for a client that lets it send nothing, or reads nothing.
func TestServerGivesUp(t *testing.T) {
	for name, test := range map[string]struct {
		window uint32
		then   func(f *http2.Framer)
	}{
		"no window": {0, func(*http2.Framer) {}},
		"pings": {1<<31 - 1, func(f *http2.Framer) {
			f.WriteWindowUpdate(0, 1<<30)
			for f.WritePing(false, [8]byte{}) == nil { // until the server hangs up
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ended := make(chan error, 1)
			addr, _ := serve(t, true, func(s stream) error {
				go func() {
					for s.RecvMsg(new(wrapperspb.BytesValue)) == nil {
					}
				}()
				for {
					if err := s.SendMsg(wrapperspb.Bytes(make([]byte, 10_000))); err != nil {
						ended <- err
						return err
					}
				}
			})
			test.then(stranger(t, addr, http2.Setting{ID: http2.SettingInitialWindowSize, Val: test.window}))
			if err := <-ended; err != io.EOF {
				t.Error(err)
			}
		})
	}
}

// failing is a connection that can fail to write once.
type failing struct {
	net.Conn
	fails bool
}

func (c *failing) Write(b []byte) (int, error) {
	if c.fails {
		c.fails = false
		return 0, errors.New("no buffer space available")
	}
	return c.Conn.Write(b)
}

// After a message that could not be written none is: the receiver would not know of the gap.
func TestNoGap(t *testing.T) {
	came := make(chan byte, 100)
	addr, _ := serve(t, true, func(s stream) error {
		defer close(came)
		for {
			var m wrapperspb.BytesValue
			if err := s.RecvMsg(&m); err != nil {
				return nil
			}
			came <- m.Value[0]
		}
	})
	tcp, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	conn := &failing{Conn: tcp}
	c, err := call.New(t.Context(), conn, limit)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := c.Begin(t.Context(), addr, method); err != nil {
		t.Fatal(err)
	}
	if err := c.SendMsg(wrapperspb.Bytes([]byte{1})); err != nil {
		t.Fatal(err)
	}
	if i := <-came; i != 1 {
		t.Errorf("message %d came first", i)
	}
	conn.fails = true
	for i := range byte(5) {
		if err := c.SendMsg(wrapperspb.Bytes([]byte{2 + i})); err != io.EOF {
			t.Errorf("SendMsg returned %v", err)
		}
	}
	for i := range came {
		t.Errorf("message %d has come after a gap", i)
	}
}
