package daemon

import (
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/discovery"
	"github.com/conchlock/conch/internal/lab/loopback"
)

// destroyListener makes a socket of this process stop listening, as ss --kill does.
func destroyListener(t *testing.T, addr string) {
	for fd := range 1024 {
		name, _ := syscall.Getsockname(fd)
		at, ok := name.(*syscall.SockaddrInet4)
		if ok && netip.AddrPortFrom(netip.AddrFrom4(at.Addr), uint16(at.Port)).String() == addr && syscall.Shutdown(fd, syscall.SHUT_RD) == nil {
			return
		}
	}
	t.Fatal("no socket listens at", addr)
}

func TestListenerEnds(t *testing.T) {
	for i, port := range []string{"peers", "clients", "admin"} {
		t.Run(port, func(t *testing.T) {
			addrs, errAddrs := loopback.Free(3)
			log, errLog := os.Create(filepath.Join(t.TempDir(), "log"))
			if err := errors.Join(errAddrs, errLog); err != nil {
				t.Fatal(err)
			}
			defer log.Close()
			logger := slog.New(slog.NewTextHandler(log, nil))
			d, err := Start(t.Context(), Config{
				Peer:   conch.Config{Name: "a", Dir: t.TempDir(), Peers: discovery.Peers{"a": addrs[0]}, Logger: logger},
				Socket: NoSocket, Serve: addrs[1], Admin: addrs[2], Notices: logger,
			})
			if err != nil {
				t.Fatal(err)
			}
			healthy := func() bool {
				answer := httptest.NewRecorder()
				d.admin.server.Handler.ServeHTTP(answer, httptest.NewRequest(http.MethodGet, "/healthz", nil))
				return answer.Code == http.StatusOK
			}
			if !healthy() {
				t.Error("/healthz fails from the start")
			}
			destroyListener(t, addrs[i])
			for began, tick := time.Now(), time.Tick(time.Millisecond); healthy(); <-tick {
				if time.Since(began) > time.Minute {
					t.Fatal("/healthz does not fail")
				}
			}
			if err := d.ListenErr(); !errors.Is(err, syscall.EINVAL) || d.Peer.Err() != nil {
				t.Errorf("the listeners have the error %v, and the peer %v", err, d.Peer.Err())
			}
			_ = d.Close() // It flushes the log, and may repeat the error.
			if text, _ := os.ReadFile(log.Name()); strings.Count(string(text), "a listener has ended") != 1 {
				t.Errorf("the log is:\n%s", text)
			}
		})
	}
}
