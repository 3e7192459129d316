package serve_test

import (
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/access/invite"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/peer/state"
	"github.com/conchlock/conch/internal/testkit/system"
	"github.com/conchlock/conch/serve"
)

// alone returns the configuration of a cluster of one, whose directory does not exist yet.
func alone(t *testing.T) conch.Config {
	t.Helper()
	dir := system.ShortDir(t)
	addrs, err := loopback.Free(1)
	if err != nil {
		t.Fatal(err)
	}
	return conch.Config{Name: "a", Peers: conch.Peers{"a": addrs[0]}, Dir: filepath.Join(dir, "state"), TTL: time.Minute}
}

type entries struct{ atomic.Int32 }

func (*entries) Joined(*conch.Peer) {}

func (n *entries) Observe(e conch.Event) {
	if e.Kind == conch.Entered {
		n.Add(1)
	}
}

func TestClientsAndMonitoringSeeTheProgramsLocks(t *testing.T) {
	t.Parallel()
	cfg, own := alone(t), new(entries)
	cfg.Observer = own
	peer, err := serve.Join(t.Context(), cfg, serve.Config{Admin: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	defer peer.Close()
	hold, err := peer.Mutex("migrate").Lock(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	c, err := client.Dial(t.Context(), client.Config{Addr: "unix:" + filepath.Join(cfg.Dir, "conch.sock")})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := c.Mutex("migrate").TryLock(t.Context()); !errors.Is(err, conch.ErrTaken) {
		t.Errorf("a client tries the program's lock: %v", err)
	}
	if err := c.Close(); err != nil {
		t.Error(err)
	}
	if _, metrics := get(t, peer.AdminURL()+"/metrics"); !strings.Contains(metrics, `conch_lock_wait_seconds_count{lock="migrate"} 1`) || own.Load() != 1 {
		t.Errorf("the program's observer has seen %d entries, and the metrics are:\n%s", own.Load(), metrics)
	}
	if _, pattern := http.DefaultServeMux.Handler(request(t, "http://a/debug/pprof/")); pattern != "" {
		t.Errorf("the program's own HTTP server has gained %s", pattern)
	}
	if err := errors.Join(hold.Unlock(), peer.Close(), peer.Close()); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(filepath.Join(cfg.Dir, "conch.sock")); err == nil {
		t.Error("Close has left the socket")
	}
}

func request(t *testing.T, url string) *http.Request {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func get(t *testing.T, url string) (code int, body string) {
	t.Helper()
	answer, err := http.DefaultClient.Do(request(t, url))
	if err != nil {
		t.Fatal(err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		t.Fatal(err)
	}
	return answer.StatusCode, string(text)
}

// A first start that fails creates no state, and a later one deletes none.
func TestFailedStart(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	taken, missing := l.Addr().String(), filepath.Join(t.TempDir(), "missing")
	for field, spoil := range map[string]func(*conch.Config, *serve.Config){
		"Listen":   func(p *conch.Config, _ *serve.Config) { p.Peers = conch.Peers{"a": taken} },
		"TraceDir": func(p *conch.Config, _ *serve.Config) { p.TraceDir = missing },
		"TTL":      func(p *conch.Config, _ *serve.Config) { p.TTL = time.Nanosecond },
		"Serve":    func(_ *conch.Config, c *serve.Config) { c.Serve = taken },
		"Serve of a new member": func(p *conch.Config, c *serve.Config) {
			p.Peers, c.Serve = nil, taken
			p.Invitation = invite.New([]string{"127.0.0.1:1"}, [32]byte{1}, false, time.Now()).Encode()
		},
		"Invitation":                  func(p *conch.Config, _ *serve.Config) { p.Peers = nil },
		"Invitation without a name":   func(p *conch.Config, _ *serve.Config) { p.Peers, p.Name = nil, "" },
		"Serve at the port for peers": func(p *conch.Config, c *serve.Config) { c.Serve = p.Peers["a"] },
		"Admin":                       func(_ *conch.Config, c *serve.Config) { c.Admin = taken },
		"Socket":                      func(_ *conch.Config, c *serve.Config) { c.Socket = strings.Repeat("x", 200) },
		"SocketMode":                  func(_ *conch.Config, c *serve.Config) { c.SocketMode = 0o777 },
		"Rules":                       func(_ *conch.Config, c *serve.Config) { c.Rules = missing },
	} {
		good := alone(t)
		bad, c := good, serve.Config{}
		spoil(&bad, &c)
		for _, hasState := range []bool{false, true} {
			_, err := serve.Join(t.Context(), bad, c)
			if wrong, ok := errors.AsType[*conch.ConfigError](err); !ok || !hasState && wrong.Field != strings.Fields(field)[0] {
				t.Errorf("%s: the error is %v", field, err)
			}
			if _, err := os.Stat(filepath.Join(good.Dir, state.File)); (err == nil) != hasState {
				t.Errorf("%s: the directory had state: %v, and now: %v", field, hasState, err)
			}
			if !hasState {
				if err := state.Create(good.Dir, "a"); err != nil {
					t.Fatal(err)
				}
			}
		}
	}
}
