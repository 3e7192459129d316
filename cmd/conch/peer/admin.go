package peer

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/pprof"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/spf13/cobra"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/cmd/conch/show"
	"github.com/conchlock/conch/internal/local"
	"github.com/conchlock/conch/internal/service"
	"github.com/conchlock/conch/metrics"
)

// adminOptions are the flags about what a peer tells operators.
type adminOptions struct {
	addr  string
	locks int
}

func (o *adminOptions) add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&o.addr, "admin", "", "serve /metrics, /healthz, /readyz, /debug/pprof/ and the page /ui/ over HTTP at this address, HOST:PORT; without --rules or --tls-cert, anyone who can reach it can read the names and labels of locks and profiles of the process (default: off)")
	f.IntVar(&o.locks, "admin-locks", metrics.DefaultLocks, "with --admin: how many locks are listed by name in /metrics; these are the first ones used, and all others are counted together; 0 lists none")
}

// check finds what is wrong with the flags.
func (o *adminOptions) check(cmd *cobra.Command) error {
	if o.addr == "" {
		if cmd.Flags().Changed("admin-locks") && o.locks != metrics.DefaultLocks {
			return settings.WrongFlag("admin-locks", " needs an address to serve: --admin HOST:PORT, as in 127.0.0.1:7430")
		}
		return nil
	}
	var wrong settings.Problems
	if o.locks < 0 {
		wrong.Add("admin-locks", " %d: it cannot be negative", o.locks)
	}
	_, port, err := net.SplitHostPort(o.addr)
	if err == nil {
		_, err = strconv.ParseUint(port, 10, 16)
	}
	if err != nil {
		wrong.Add("admin", " %q: write HOST:PORT, as in 127.0.0.1:7430; port 0 takes a free one", o.addr)
	}
	return errors.Join(wrong...)
}

// admin is what a peer tells operators over HTTP: its metrics, whether it lives and
// whether it is ready, and profiles of the process. A nil *admin tells nothing.
type admin struct {
	listener net.Listener
	registry *prometheus.Registry
	server   *http.Server // nil before serve
	page     bool         // it serves the page, which shows all locks with their labels
	secure   bool         // it has certificates
	pinned   bool         // the cluster pins keys
	names    []string     // of this machine
	exposed  bool         // other machines can reach it without TLS
	rules    *ruleKeeper
	peer     *conch.Peer // nil before serve
	serving  sync.WaitGroup
}

// Bounds on what clients may cost a peer that has other things to do.
const (
	adminTime    = 10 * time.Second // for a request to arrive, and for an answer, besides the time that a profile takes
	adminIdle    = 2 * time.Minute  // more than the pause between two scrapes
	adminHeader  = 8 << 10          // bytes
	adminConns   = 64
	adminScrapes = 4 // at a time
)

// listen takes the address, so that the peer does not start where it is taken, and
// makes the peer count what it does; nil if nobody has asked for that.
func (o *adminOptions) listen(cfg *conch.Config, door local.Door) (*admin, error) {
	if o.addr == "" {
		return nil, nil
	}
	l, err := net.Listen("tcp", o.addr)
	if err != nil {
		// It may come: a name that is not known yet, or an address that this machine is
		// about to have. So it is not bad usage, and a service manager tries again.
		return nil, fmt.Errorf("--admin: %w", err)
	}
	m := metrics.New(metrics.Options{Locks: cmp.Or(o.locks, -1)}) // there, 0 is the default
	cfg.Observer = m
	host, _, _ := net.SplitHostPort(o.addr)
	a := &admin{listener: l, registry: prometheus.NewRegistry(), names: []string{host}, page: o.locks > 0, secure: door.Certs != nil}
	if name, err := os.Hostname(); err == nil {
		a.names = append(a.names, name)
	}
	tcp, ok := l.Addr().(*net.TCPAddr)
	loopback := ok && tcp.IP.IsLoopback()
	a.exposed = !loopback && (!a.secure || cfg.TLS.Optional)
	if a.secure {
		door.Anyone, door.Plain = true, cfg.TLS.Optional || loopback
		a.listener = local.Secure(l, door)
	}
	a.registry.MustRegister(m, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	return a, nil
}

// pin lets only listed keys in, if the cluster pins keys. The health probes need none, and no TLS.
func (a *admin) pin(programs *service.Server, logger *slog.Logger) {
	if door, ok := programs.Door(logger); ok && a != nil {
		door.Anyone, door.Plain = true, true
		a.listener, a.secure, a.pinned, a.exposed = local.Secure(a.listener, door), true, true, false
	}
}

// serve answers until Close, and says where. Logger must not block.
func (a *admin) serve(peer *conch.Peer, rules *ruleKeeper, logger *slog.Logger, out *lines) {
	if a == nil {
		return
	}
	a.rules, a.peer = rules, peer
	if a.exposed {
		logger.Warn("--admin serves plain text beyond the loopback interface, so others on the network can read the names and labels of locks; use --tls-cert without --tls-optional, or a loopback address", "peer", peer.Name())
	}
	mux, paths := adminHandler(peer, a.registry), "/metrics, /healthz, /readyz, /debug/pprof/"
	if a.page {
		mux.Handle(pagePath, pageHandler(peer))
		paths += ", " + pagePath
	}
	a.server = &http.Server{
		Handler:        a.guard(mux),
		ConnContext:    service.WithConn,
		ReadTimeout:    adminTime,
		WriteTimeout:   adminTime, // package pprof adds the time that a profile takes
		IdleTimeout:    adminIdle,
		MaxHeaderBytes: adminHeader,
		ConnState:      (&connLimit{max: adminConns}).track,
		ErrorLog:       slog.NewLogLogger(logger.Handler(), slog.LevelWarn),
	}
	a.serving.Go(func() {
		if err := a.server.Serve(a.listener); !errors.Is(err, http.ErrServerClosed) {
			logger.Error("--admin no longer serves", "error", err)
		}
	})
	scheme := "http"
	if a.secure {
		scheme = "https"
	}
	at := scheme + "://" + a.listener.Addr().String()
	out.tell(show.Event{Kind: "admin", Peer: peer.Name(), Addr: at}, "%s serves metrics and health at %s: %s", peer.Name(), at, paths)
}

// Close ends what is under way, and gives the address back.
func (a *admin) Close() error {
	switch {
	case a == nil:
		return nil
	case a.server == nil:
		return a.listener.Close()
	}
	err := a.server.Close()
	a.serving.Wait()
	return err
}

// adminHandler answers GET and HEAD, and nothing else.
func adminHandler(peer *conch.Peer, from prometheus.Gatherer) *http.ServeMux {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(from, promhttp.HandlerOpts{MaxRequestsInFlight: adminScrapes}))
	mux.Handle("GET /healthz", newProbe(func() (string, error) {
		peer.Health() // It waits for the peer's links, too.
		return "the peer runs", peer.Err()
	}))
	mux.Handle("GET /readyz", newProbe(func() (string, error) { return readyText(peer.Status()) }))
	// Not the command line: it is nobody's business which files it names.
	mux.HandleFunc("GET /debug/pprof/", pprof.Index)
	mux.HandleFunc("GET /debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("GET /debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("GET /debug/pprof/trace", pprof.Trace)
	return mux
}

// readyText is what a peer says if it is ready. Trouble with its store does not change that,
// since a load balancer would take the peer away from programs that only need locks.
func readyText(s conch.Status) (string, error) {
	switch {
	case !s.Health.Ready:
		return "", errors.New(s.Health.Reason)
	case s.Store.Warning != "":
		return "ready: " + s.Summary() + "; warning: " + s.Store.Warning, nil
	}
	return "ready: " + s.Summary(), nil
}

// answer says in one line that all is well, or what is not.
func answer(w http.ResponseWriter, well string, err error) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	if err != nil {
		w.WriteHeader(http.StatusServiceUnavailable)
		well = oneLine(err.Error())
	}
	// Who asks may be gone; there is nobody else to tell.
	_, _ = io.WriteString(w, well+"\n")
}
