package local

import (
	"net"
	"net/http"
	"path/filepath"
	"testing"

	"connectrpc.com/connect/v2"

	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/testkit/system"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
	"github.com/conchlock/conch/proto/conch/v1/conchv1connect"
)

// serveHTTP2 serves a handler at a socket, and returns a client for it.
func serveHTTP2(t *testing.T, handler func(*http.Server, http.ResponseWriter)) conchv1connect.ViewsClient {
	t.Helper()
	path := filepath.Join(system.ShortDir(t), "s")
	l, err := net.Listen("unix", path)
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Protocols: new(http.Protocols)}
	server.Protocols.SetUnencryptedHTTP2(true)
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/grpc")
		handler(server, w)
	})
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { _ = server.Close() })

	wire, err := Dial(UnixPrefix+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(wire.Close)
	return conchv1connect.NewViewsClient(connect.NewClient(wire))
}

// sendFrame sends bytes of the body at once.
func sendFrame(w http.ResponseWriter, frame string) {
	_, _ = w.Write([]byte(frame))
	_ = http.NewResponseController(w).Flush()
}

// A client repeats a call that nobody has answered, and gives up after a refusal.
func TestOnlyAStatusIsAnAnswer(t *testing.T) {
	const (
		message = "\x00\x00\x00\x00\x00"
		status  = http.TrailerPrefix + "Grpc-Status"
	)
	for _, tt := range []struct {
		name    string
		want    connect.Code // 0 if the error is no answer
		handler func(*http.Server, http.ResponseWriter)
	}{
		{"a status without a body", connect.CodePermissionDenied, func(_ *http.Server, w http.ResponseWriter) {
			w.Header().Set("Grpc-Status", "7")
		}},
		{"a status after a message", connect.CodeNotFound, func(_ *http.Server, w http.ResponseWriter) {
			sendFrame(w, message)
			w.Header().Set(status, "5")
		}},
		{"the connection breaks at once", 0, func(s *http.Server, _ http.ResponseWriter) { _ = s.Close() }},
		{"the connection breaks after a message", 0, func(s *http.Server, w http.ResponseWriter) {
			sendFrame(w, message)
			_ = s.Close()
		}},
		{"the stream is reset", 0, func(_ *http.Server, w http.ResponseWriter) {
			sendFrame(w, message)
			panic(http.ErrAbortHandler)
		}},
		{"the stream ends without a status", 0, func(_ *http.Server, w http.ResponseWriter) { sendFrame(w, message) }},
		{"a message is cut short", 0, func(_ *http.Server, w http.ResponseWriter) {
			sendFrame(w, "\x00\x00\x00\x00\x09x")
			w.Header().Set(status, "0")
		}},
		{"a proxy has no server", 0, func(_ *http.Server, w http.ResponseWriter) { w.WriteHeader(http.StatusBadGateway) }},
		{"a proxy refuses", 0, func(_ *http.Server, w http.ResponseWriter) { w.WriteHeader(http.StatusForbidden) }},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, unary := serveHTTP2(t, tt.handler).Get(t.Context(), new(conchv1.GetViewRequest))
			stream, streaming := serveHTTP2(t, tt.handler).Watch(t.Context(), new(conchv1.WatchViewRequest))
			for streaming == nil {
				_, streaming = stream.Receive()
			}

			for call, err := range map[string]error{"Get": unary, "Watch": streaming} {
				code, _ := Answer(err)
				decoded := fault.Decode(err) != nil
				if err == nil || code != tt.want || decoded != (tt.want != 0) {
					t.Errorf("%s: the error %v counts as the answer %d, want %d", call, err, code, tt.want)
				}
			}
		})
	}
}
