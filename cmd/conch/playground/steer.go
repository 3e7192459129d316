package playground

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/lab/cluster"
	"github.com/conchlock/conch/internal/server/page"
	"github.com/conchlock/conch/internal/server/page/live"
)

// ShowCluster starts peers as processes of their own and shows them on the page, which may
// pause, kill and start them, until the command is interrupted. Then it ends them.
func ShowCluster(cmd *cobra.Command, cfg cluster.Config) error {
	c, err := cluster.Start(cfg)
	if err != nil {
		return err
	}
	s := &steering{entries: cfg.Entries, peers: c.Peers, conditions: make(map[string]string)}
	var sources []live.Source
	for _, p := range c.Peers {
		s.conditions[p.Name] = running
		asked, err := client.New(client.Config{Addr: p.Addr()})
		if err != nil {
			return errors.Join(err, c.Stop(context.Background()))
		}
		defer asked.Close()
		sources = append(sources, asked)
	}
	api := http.NewServeMux()
	api.Handle("GET /api/", live.Handler(sources...))
	api.HandleFunc("GET /api/steer", s.answer)
	api.HandleFunc("POST /api/steer", s.steer)
	serving := Serving{listen: "127.0.0.1:0"}
	err = serving.serve(cmd, page.Config{Live: true, Steer: true}, "live/"+cluster.Lock, api)
	return errors.Join(err, s.resume(), c.Stop(context.Background()))
}

// The conditions of a peer, as on the page.
const (
	running = "running"
	paused  = "paused"
	dead    = "dead"
)

// steering does to peers what the page asks for.
type steering struct {
	entries int // that a peer is to make after a start

	mu         sync.Mutex
	peers      []*cluster.Peer
	conditions map[string]string // by peer
}

// answer tells how the peers are.
func (s *steering) answer(w http.ResponseWriter, _ *http.Request) {
	s.mu.Lock()
	defer s.mu.Unlock()
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(s.conditions) // whoever asked may be gone
}

// steer takes a step of two letters, as those of the playground: what, and to whom.
func (s *steering) steer(w http.ResponseWriter, r *http.Request) {
	step, err := io.ReadAll(http.MaxBytesReader(w, r.Body, 2))
	if err == nil {
		err = s.do(string(step))
	}
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	s.answer(w, r)
}

func (s *steering) do(step string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(step) != 2 || int(step[1]-'a') >= len(s.peers) {
		return fmt.Errorf("no peer can do %q", step)
	}
	p := s.peers[step[1]-'a']
	var (
		is  = s.conditions[p.Name]
		to  string
		err error
	)
	switch op := step[0]; {
	case op == 'p' && is == running:
		to, err = paused, p.Pause()
	case op == 'q' && is == paused:
		to, err = running, p.Resume()
	case op == 'k' && is != dead:
		to, err = dead, p.Kill("by the page")
	case op == 's' && is == dead:
		to, err = running, p.Start(s.entries)
	default:
		return fmt.Errorf("peer %s is %s", p.Name, is)
	}
	if err == nil {
		s.conditions[p.Name] = to
	}
	return err
}

// resume lets paused peers go on, so that they can end.
func (s *steering) resume() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	var errs []error
	for _, p := range s.peers {
		if s.conditions[p.Name] == paused {
			errs = append(errs, p.Resume())
		}
	}
	return errors.Join(errs...)
}
