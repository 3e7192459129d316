package ask

import (
	"context"
	"io"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/conchlock/conch/cmd/conch/exit"
)

// askingLines has a command line for each command that asks a peer once.
func askingLines() []string {
	return []string{"ask x", "unlock x --force --reason r", "leader x", "why x", "locks", "status", "peers", "jobs",
		"jobs forget x", "note get x", "note set x y", "backup -", "voters", "voters ttl 10s"}
}

// The library's errors begin with its name, and so do the command's. The user sees it once.
func TestErrorsNameConchOnce(t *testing.T) {
	t.Parallel()
	addr := "unix:" + filepath.Join(t.TempDir(), "s")
	for _, line := range askingLines() {
		code, _, stderr := runConch(t, append(strings.Fields(line), "--addr", addr)...)
		if code != exit.NoPeer || strings.Count(stderr, "conch: ") != 1 {
			t.Errorf("conch %s: exit %d: %s", line, code, stderr)
		}
	}
}

// A command that is interrupted says so, and does not blame the peer.
func TestInterruptedWhileAsking(t *testing.T) {
	t.Parallel()
	for _, line := range askingLines() {
		silent, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		ctx, interrupt := context.WithCancel(t.Context())
		accepted := make(chan net.Conn, 1)
		go func() {
			conn, _ := silent.Accept()
			interrupt()
			accepted <- conn
		}()
		var stderr strings.Builder
		code, _ := exit.Run(ctx, program(), append(strings.Fields(line), "--addr", silent.Addr().String()), strings.NewReader(""), io.Discard, &stderr)
		if code != 130 || stderr.String() != "conch: interrupted\n" {
			t.Errorf("conch %s: exit %d: %s", line, code, &stderr)
		}
		_ = silent.Close()
		if conn := <-accepted; conn != nil {
			_ = conn.Close()
		}
	}
}
