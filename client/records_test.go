package client_test

import (
	"errors"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/testkit/system"
	"github.com/conchlock/conch/proto/conch/v1/conchv1connect"
)

// olderPeer returns a client of a server that answers every call with a handler.
func olderPeer(t *testing.T, handler http.Handler) *client.Client {
	t.Helper()
	dir := system.ShortDir(t)
	l, err := net.Listen("unix", filepath.Join(dir, "s"))
	if err != nil {
		t.Fatal(err)
	}
	older := &http.Server{Handler: handler, Protocols: new(http.Protocols)}
	older.Protocols.SetHTTP1(true)
	older.Protocols.SetUnencryptedHTTP2(true)
	go func() { _ = older.Serve(l) }()
	t.Cleanup(func() { _ = older.Close() })
	c, err := client.New(client.Config{Addr: "unix:" + l.Addr().String()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// A peer without the calls for records is there all the same, and the error says what it lacks.
func TestRecordsOfAnOlderPeer(t *testing.T) {
	t.Parallel()
	calls := http.NewServeMux()
	calls.HandleFunc(conchv1connect.LocksCloseProcedure, func(w http.ResponseWriter, _ *http.Request) { // Every release has it.
		w.Header().Set("Content-Type", "application/grpc")
		_, _ = w.Write(make([]byte, 5)) // an empty message
		w.Header().Set(http.TrailerPrefix+"Grpc-Status", "0")
	})
	c := olderPeer(t, calls)
	if _, err := c.Jobs(t.Context(), ""); !errors.Is(err, conch.ErrNotesUnsupported) || errors.Is(err, client.ErrNoPeer) {
		t.Errorf("got %v", err)
	}
}

// A server that knows no call at all is no older peer. It may be a proxy that has no routes yet.
func TestRecordsAtProxyWithoutRoutes(t *testing.T) {
	t.Parallel()
	c := olderPeer(t, http.NotFoundHandler())
	if _, err := c.Jobs(t.Context(), ""); errors.Is(err, conch.ErrNotesUnsupported) || !errors.Is(err, client.ErrNoPeer) {
		t.Errorf("got %v", err)
	}
}

func TestPauseAtAnOlderPeer(t *testing.T) {
	t.Parallel()
	c := olderPeer(t, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/grpc")
		w.Header().Set("Grpc-Status", "12") // unimplemented
		w.Header().Set("Grpc-Message", "procedure not registered")
	}))
	_, paused := c.PauseJob(t.Context(), "x", 0, 0, conch.Request{By: "me"})
	_, resumed := c.ResumeJob(t.Context(), "x", 0, conch.Request{By: "me"})
	for _, err := range []error{paused, resumed} {
		if !errors.Is(err, conch.ErrNotesUnsupported) || !strings.Contains(err.Error(), "earlier version") {
			t.Errorf("got %v", err)
		}
	}
}
