package playground

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/server/page"
	"github.com/conchlock/conch/internal/server/page/live"
	"github.com/conchlock/conch/internal/sys/accept"
	"github.com/conchlock/conch/view"
)

// Serving is how a command shows the page.
type Serving struct {
	listen    string
	noBrowser bool
}

// Add adds the flags to a command.
func (s *Serving) Add(cmd *cobra.Command) {
	f := cmd.Flags()
	f.StringVar(&s.listen, "listen", "127.0.0.1:0", "loopback address to serve the page at; port 0 takes a free one")
	f.BoolVar(&s.noBrowser, "no-browser", false, "only print the address")
	cmd.Flags().Bool("json", false, "print the address as JSON, with the key url")
}

// ShowPeers shows the cluster as these peers see it, until the command is interrupted. The page opens
// with the lock that is named, or with its runs if the lock has a job.
func (s *Serving) ShowPeers(cmd *cobra.Command, lock string, peers ...live.Source) error {
	api := http.NewServeMux()
	api.Handle("GET /api/", live.Handler(peers...))
	kind := "live/"
	if lock != "" {
		ask := func(ctx context.Context) (view.History, error) { return peers[0].History(ctx, lock) }
		if history, err := exit.Within(cmd.Context(), ask); err == nil && history.Job != nil {
			kind = "job/"
		}
	}
	return s.serve(cmd, page.Config{Live: true}, kind+lock, api)
}

// serve serves the page and what is behind it until the command is interrupted.
func (s *Serving) serve(cmd *cobra.Command, c page.Config, moment string, api http.Handler) error {
	l, err := listen(cmd.Context(), s.listen)
	if err != nil {
		return err
	}
	secret, handler := guarded(l.Addr().String(), page.Handler(c), api)
	server := &http.Server{Handler: handler, ReadHeaderTimeout: 10 * time.Second}
	address := url.URL{Scheme: "http", Host: l.Addr().String(), Path: "/" + secret + "/", Fragment: moment}
	if err := exit.Result(cmd, map[string]any{"url": address.String()}, "%s\n", &address); err != nil {
		return errors.Join(err, l.Close())
	}
	if !s.noBrowser {
		openBrowser(address.String())
	}
	defer context.AfterFunc(cmd.Context(), func() { server.Close() })()
	if err := server.Serve(accept.Retry(l, slog.Default())); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// listen takes an address that only this machine can reach.
func listen(ctx context.Context, address string) (net.Listener, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, exit.Usage("--listen %q: write HOST:PORT, as in 127.0.0.1:8080", address)
	}
	if ip := net.ParseIP(host); host != "localhost" && (ip == nil || !ip.IsLoopback()) {
		return nil, exit.Usage("--listen %s: use an address of the loopback interface, as in 127.0.0.1:8080; reach it from another machine with ssh -L, or publish the playground with conch play --site", address)
	}
	var c net.ListenConfig
	l, err := c.Listen(ctx, "tcp", address)
	if err != nil {
		return nil, fmt.Errorf("--listen: %w", err)
	}
	return l, nil
}
