package local_test

import (
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"connectrpc.com/connect/v2"

	"github.com/conchlock/conch/internal/access/certs"
	"github.com/conchlock/conch/internal/rpc/local"
	"github.com/conchlock/conch/internal/testkit/certstest"
	"github.com/conchlock/conch/internal/virtual"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
	"github.com/conchlock/conch/proto/conch/v1/conchv1connect"
)

// path is the network between a client and a server of HTTP/2, in virtual time.
type path struct {
	certs *certs.Source // nil: without TLS
	// delay says how long the server's next packet takes, from the time since the connection was made.
	delay func(age time.Duration) time.Duration
}

// onEachPath runs a test in virtual time, with and without TLS.
func onEachPath(t *testing.T, test func(*testing.T, path)) {
	prompt := func(time.Duration) time.Duration { return 0 }
	t.Run("plain", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { test(t, path{delay: prompt}) })
	})
	t.Run("TLS", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) { test(t, path{certs: newSource(t), delay: prompt}) })
	})
}

func newSource(t *testing.T) *certs.Source {
	return must(certs.Open(certs.Settings{Cert: certstest.New(t, t.TempDir()).Peer(t, "a")}, nil))
}

// call makes a call that the server answers after some time, with 64 KiB. It returns the explained error.
func (p path) call(t *testing.T, answerAfter time.Duration) error {
	var running sync.WaitGroup
	defer running.Wait()

	listener := virtual.NewListener()
	server := answerLate(answerAfter)
	defer server.Close()
	running.Go(func() {
		if p.certs == nil {
			_ = server.Serve(listener)
			return
		}
		_ = server.Serve(tls.NewListener(listener, p.certs.Server([]string{"h2"}, certs.Peer)))
	})

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	dial := func(context.Context, string, string) (net.Conn, error) {
		far := must(listener.Dial(ctx))
		near, middle := net.Pipe()
		running.Go(func() { _, _ = io.Copy(far, middle) })
		running.Go(func() { p.carry(ctx, middle, far) })
		return near, nil
	}
	wire := must(local.DialWith(dial, "127.0.0.1:7420", p.certs))
	defer wire.Close()

	_, err := conchv1connect.NewRecordsClient(connect.NewClient(wire)).ListJobs(ctx, new(conchv1.ListJobsRequest))
	return wire.Explain(err)
}

// carry passes on what the server sends, in packets of 1,000 bytes.
func (p path) carry(ctx context.Context, client, server net.Conn) {
	defer client.Close()
	defer server.Close()
	start, packet := time.Now(), make([]byte, 1000)
	for {
		n, err := server.Read(packet)
		if err != nil {
			return
		}
		select {
		case <-time.After(p.delay(time.Since(start))):
			_, _ = client.Write(packet[:n])
		case <-ctx.Done():
			return
		}
	}
}

// answerLate returns a server that answers each call with one message of 64 KiB.
func answerLate(after time.Duration) *http.Server {
	// The message consists of an unknown field, number 1,000, with the value 1.
	message := "\x00\x00\x00\xff\xff" + strings.Repeat("\xc0\x3e\x01", 0xffff/3)

	server := &http.Server{Protocols: new(http.Protocols)}
	server.Protocols.SetHTTP2(true)
	server.Protocols.SetUnencryptedHTTP2(true)
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-time.After(after):
		case <-r.Context().Done():
		}
		w.Header().Set("Content-Type", "application/grpc")
		w.Header().Set(http.TrailerPrefix+"Grpc-Status", "0")
		_, _ = io.WriteString(w, message)
	})
	return server
}

func TestConnectionLastsWhileBytesArrive(t *testing.T) {
	onEachPath(t, func(t *testing.T, p path) {
		// A frame, and a record of TLS, then take 16 seconds.
		p.delay = func(time.Duration) time.Duration { return time.Second }
		if err := p.call(t, 0); err != nil {
			t.Error(err)
		}
	})
}

func TestQuietConnectionLasts(t *testing.T) {
	onEachPath(t, func(t *testing.T, p path) {
		if err := p.call(t, time.Minute); err != nil {
			t.Error(err)
		}
	})
}

func TestSilentConnectionEndsAfterFourSeconds(t *testing.T) {
	onEachPath(t, func(t *testing.T, p path) {
		const lastAnswer = 10 * time.Second // to the fifth ping
		p.delay = func(age time.Duration) time.Duration {
			if age > lastAnswer {
				return time.Hour
			}
			return 0
		}

		start := time.Now()
		err := p.call(t, time.Minute)
		silence := time.Since(start) - lastAnswer
		if !errors.Is(err, local.ErrNoPeer) || silence < 4*time.Second || silence > 4500*time.Millisecond {
			t.Errorf("after a silence of %v: %v", silence, err)
		}
	})
}

func TestSilenceEndsABlockedWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		conn, deaf := net.Pipe()
		defer deaf.Close()
		wire := must(local.DialWith(func(context.Context, string, string) (net.Conn, error) { return conn, nil }, "127.0.0.1:7420", nil))
		defer wire.Close()

		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		_, err := conchv1connect.NewRecordsClient(connect.NewClient(wire)).ListJobs(ctx, new(conchv1.ListJobsRequest))
		if err = wire.Explain(err); !errors.Is(err, local.ErrNoPeer) {
			t.Errorf("the call has ended with %v", err)
		}
	})
}

// A peer with a crowd of new clients lets their handshakes wait.
func TestHandshakeMayBeSilentForLonger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := path{certs: newSource(t), delay: func(age time.Duration) time.Duration { return 8*time.Second - age }}
		if err := p.call(t, 0); err != nil {
			t.Error(err)
		}
	})
}
