package client_test

import (
	"errors"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
)

// A peer without the calls for records is there all the same, and the error says what it lacks.
func TestRecordsOfAnOlderPeer(t *testing.T) {
	t.Parallel()
	dir, err := os.MkdirTemp("", "conch") // The path of a socket must be short.
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	l, err := net.Listen("unix", filepath.Join(dir, "s"))
	if err != nil {
		t.Fatal(err)
	}
	older := &http.Server{Handler: http.NotFoundHandler(), Protocols: new(http.Protocols)}
	older.Protocols.SetHTTP1(true)
	older.Protocols.SetUnencryptedHTTP2(true)
	go func() { _ = older.Serve(l) }()
	defer older.Close()
	c, err := client.New(client.Config{Addr: "unix:" + l.Addr().String()})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Jobs(t.Context(), ""); !errors.Is(err, conch.ErrNotesUnsupported) || errors.Is(err, client.ErrNoPeer) {
		t.Errorf("got %v", err)
	}
}
