// Package cluster runs peers as processes of their own on this machine. It lets them
// compete for a lock, kills them, and starts them again.
//
// The processes are started from the running program, which must be conch, or a test
// that behaves as conch.
package cluster

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/lab/loopback"
	"github.com/conchlock/conch/internal/peer/state"
)

// Lock is the name of the lock that the peers compete for.
const Lock = "demo"

// Config says which peers there are, and what they do.
type Config struct {
	Peers     int // how many have a vote: a, b, c, ...
	Entries   int // how often each enters the critical section; 0: never by itself
	Algorithm string
	Discovery string        // how they learn of each other: file, flags or serf
	Seed      uint64        // decides when they want the lock, and who is killed when
	Dir       string        // for everything about the run; it exists
	TTL       time.Duration // 0: the default of conch peer

	Every time.Duration // how often a peer wants the lock, about; 0: often enough to compete
	Work  time.Duration // how long it stays inside, about; 0: 5ms
	Quiet bool          // log errors only

	// Flags returns further flags of conch peer, for each start of a peer; nil: none.
	Flags func(peer string) []string

	// What Run does to the peers.
	KillHolder int // kill whoever makes this entry, counted over all peers, while it is inside; 0: nobody
	Kill       int // kill peers that are not inside, so many times in all
	Guests     int // with serf: so many more peers, without a vote, come, make their entries, and leave
}

// joins is how many addresses each peer is given to join, with serf.
const joins = 3

// minority is how many peers may be missing while the others are a majority.
func (cfg *Config) minority() int { return (cfg.Peers - 1) / 2 }

// every is how often a peer wants the section. Peers that are killed in the
// course of the run are missing for up to three TTLs each, and somebody should
// want to enter all that time.
func (cfg *Config) every() time.Duration {
	const often = 10 * time.Millisecond // close enough to compete
	if cfg.Every > 0 {
		return cfg.Every
	}
	if cfg.Kill == 0 {
		return often
	}
	missing := 3 * cfg.TTL * time.Duration(cfg.Kill) / time.Duration(cfg.minority())
	return max(often, missing/time.Duration(cfg.Entries))
}

// work is how long a peer stays inside.
func (cfg *Config) work() time.Duration {
	if cfg.Work > 0 {
		return cfg.Work
	}
	return 5 * time.Millisecond
}

// Cluster is peers that run.
type Cluster struct {
	Peers []*Peer // those with a vote, then the guests that have come

	cfg    Config
	names  []string   // of those with a vote
	addrs  []string   // of everybody, guests too, by number
	gossip []string   // where they are found, with serf
	ended  chan *Peer // one that ended by itself
}

// Start starts the peers. Each is new, and so is the cluster: clocks start at 0, and
// tokens are easy to read.
func Start(cfg Config) (*Cluster, error) {
	all := cfg.Peers + cfg.Guests
	addrs, err := loopback.Free(2 * all)
	if err != nil {
		return nil, err
	}
	names := make([]string, cfg.Peers)
	var file strings.Builder
	for i := range names {
		names[i] = peerName(i)
		fmt.Fprintf(&file, "%s %s\n", names[i], addrs[i])
	}
	if cfg.Discovery != "serf" {
		if err := os.WriteFile(filepath.Join(cfg.Dir, "peers.txt"), []byte(file.String()), 0o644); err != nil {
			return nil, err
		}
	}
	c := &Cluster{cfg: cfg, names: names, addrs: addrs[:all], gossip: addrs[all:], ended: make(chan *Peer, 2*all+cfg.Kill)} // room for a restart of each
	for i := range names {
		p, err := c.newPeer(i)
		if err == nil {
			c.Peers = append(c.Peers, p)
			err = p.Start(cfg.Entries)
		}
		if err != nil {
			return nil, errors.Join(err, c.Stop(context.Background()))
		}
	}
	return c, nil
}

// newPeer makes the i-th peer, which is yet to start.
func (c *Cluster) newPeer(i int) (*Peer, error) {
	name := peerName(i)
	p := &Peer{Name: name, c: c, number: i, log: filepath.Join(c.cfg.Dir, name+".log")}
	return p, state.Create(p.dir(), algo.PeerName(name))
}

// discovery returns the arguments by which a peer learns of the others.
func (c *Cluster) discovery(p *Peer) (args []string) {
	switch c.cfg.Discovery {
	case "file":
		return []string{"--peers-file", filepath.Join(c.cfg.Dir, "peers.txt")}
	case "flags":
		for i, name := range c.names {
			args = append(args, "--peer", name+"="+c.addrs[i])
		}
		return args
	}
	args = []string{"--voters", strings.Join(c.names, ","), "--network", "loopback", "--listen", c.addrs[p.number], "--serf-addr", c.gossip[p.number]}
	for _, addr := range c.gossip[:min(len(c.names), joins)] {
		args = append(args, "--join", addr)
	}
	return args
}

// Stop tells every peer to end and waits until all have. Those that still run when the
// context ends, or after a minute, are killed.
func (c *Cluster) Stop(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	started := slices.DeleteFunc(slices.Clone(c.Peers), func(p *Peer) bool {
		return p.done == nil || p.expected.Load()
	})
	for _, p := range started {
		p.quit()
	}
	var errs []error
	for _, p := range started {
		select {
		case <-p.done:
			errs = append(errs, p.failure())
		case <-ctx.Done():
			p.cmd.Process.Kill()
			<-p.done
			errs = append(errs, fmt.Errorf("peer %s did not end when told to, and was killed", p.Name))
		}
	}
	return errors.Join(errs...)
}

// peerName names the i-th peer: a, b, ..., z, p27, p28, ...
func peerName(i int) string {
	if i < 26 {
		return string(rune('a' + i))
	}
	return fmt.Sprintf("p%d", i+1)
}
