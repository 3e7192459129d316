package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"time"
)

// cluster is a service that runs, with its processes of clients and what was measured of it.
type cluster struct {
	system
	network *network
	dir     string
	servers servers
	at      []string
	workers workers
	figures map[string][]float64 // Each has one value for each round. Times are in nanoseconds.
	failed  []string             // the figures that could not be measured
}

// start starts the servers and the clients. The cluster has to be stopped even after an error.
func (s system) start(trip time.Duration) (*cluster, error) {
	c, err := s.startServers(trip)
	if err != nil {
		return c, err
	}
	return c, c.connect(perProcess, 0)
}

// startServers is start without the clients.
func (s system) startServers(trip time.Duration) (c *cluster, err error) {
	c = &cluster{system: s, network: newNetwork(trip), figures: map[string][]float64{}}
	if c.dir, err = os.MkdirTemp("", "rivals"); err != nil {
		return c, err
	}
	c.servers, c.at, err = s.serve(c.dir, c.network)
	return c, err
}

func (c *cluster) stop() {
	c.workers.stop()
	c.servers.stop()
	c.network.close()
	_ = os.RemoveAll(c.dir)
}

func (c *cluster) add(figure string, x float64) { c.figures[figure] = append(c.figures[figure], x) }

// cell returns a figure as the table shows it, in a unit.
func (c *cluster) cell(figure string, unit float64) string {
	if slices.Contains(c.failed, figure) {
		return failed
	}
	return spread(c.figures[figure], unit)
}

// connect replaces the processes of clients by new ones, with so many clients in each.
func (c *cluster) connect(each int, ttl time.Duration) error {
	c.workers.stop()
	c.workers = nil
	for site := range processes {
		args := []string{"worker", c.name, strconv.Itoa(site), strconv.Itoa(each), ttl.String()}
		p, err := startSelf("", append(args, c.network.from(site, c.at)...)...)
		if err != nil {
			return err
		}
		c.workers = append(c.workers, newWorker(p))
	}
	for _, w := range c.workers {
		if _, err := w.end(); err != nil {
			return err
		}
	}
	return nil
}

// workers are the processes of clients, one for each site.
type workers []*worker

func (list workers) stop() {
	for _, w := range list {
		w.stop()
	}
}

// worker is the driver's side of a process of clients.
type worker struct {
	*process
	tasks    *json.Encoder
	outcomes *json.Decoder
}

func newWorker(p *process) *worker { return &worker{p, json.NewEncoder(p.in), json.NewDecoder(p.out)} }

func (w *worker) begin(t task) error { return w.tasks.Encode(t) }

func (w *worker) end() (outcome, error) {
	var o outcome
	err := w.outcomes.Decode(&o)
	if err == nil && o.Err != "" {
		err = errors.New(o.Err)
	}
	if err != nil {
		err = fmt.Errorf("a process of clients: %w %s", err, w.log)
	}
	return o, err
}

func (w *worker) do(t task) (outcome, error) {
	if err := w.begin(t); err != nil {
		return outcome{}, err
	}
	return w.end()
}
