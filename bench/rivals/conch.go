package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
)

// conchEmbedded is a peer in each process of clients.
func conchEmbedded() system {
	return system{
		name:    "Conch in the program",
		promise: "one holder at a time, with fencing tokens; a lock goes straight to the next waiter, and the machines take turns. Leases of 5 s are renewed, and kept in memory by a majority",
		serve: func(_ string, n *network) (servers, []string, error) {
			at, err := n.addresses(processes)
			return nil, at, err
		},
		readers: conchReaders,
		join: func(at []string, process int, ttl time.Duration) (func() (locker, error), error) {
			ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
			defer cancel()
			peer, err := conch.Join(ctx, conch.Config{Name: conchName(process), Peers: conchPeers(at), TTL: ttl})
			if err != nil {
				return nil, err
			}
			if err := allUp(ctx, peer, len(at)-1); err != nil {
				return nil, err
			}
			return func() (locker, error) { return conchClient{peer.Mutex, held[*conch.Hold]{}, nil}, nil }, nil
		},
	}
}

// conchServed is a peer beside the programs, which use its socket.
func conchServed() system {
	return system{
		name:    "Conch through a peer",
		promise: "the same, with three `conch peer` and package `client`. Holds that last have tickets, so they outlive their peer",
		serve:   serveConch,
		join:    joinConch(),
	}
}

// joinConch makes clients that take their locks through a peer, with the options.
func joinConch(options ...conch.Option) func([]string, int, time.Duration) (func() (locker, error), error) {
	return func(at []string, process int, ttl time.Duration) (func() (locker, error), error) {
		return func() (locker, error) {
			c, err := dialConch(at[process], ttl)
			if err != nil {
				return nil, err
			}
			return conchClient{c.Mutex, held[*conch.Hold]{}, options}, nil
		}, nil
	}
}

// conchReaders starts a cluster of its own, in which three of the peers vote.
func conchReaders(ctx context.Context, n *network, _ []string) ([]reader, error) {
	at, err := n.addresses(machines)
	if err != nil {
		return nil, err
	}
	var readers []reader
	for i := range at {
		peer, err := conch.Join(ctx, conch.Config{Name: conchName(i), Peers: conchPeers(n.from(i, at)), Voters: []string{conchName(0), conchName(1), conchName(2)}})
		if err != nil {
			return readers, err
		}
		readers = append(readers, reader{close: peer.Close, lock: func(ctx context.Context) (func() error, error) {
			hold, err := peer.RWMutex("read").RLock(ctx)
			return hold.Unlock, err
		}})
	}
	// A peer's first lock also waits for its links.
	for _, r := range readers {
		unlock, err := r.lock(ctx)
		if err == nil {
			err = unlock()
		}
		if err != nil {
			return readers, err
		}
	}
	return readers, nil
}

func conchName(i int) string { return fmt.Sprint("p", i) }

func conchPeers(at []string) conch.Peers {
	peers := conch.Peers{}
	for i, addr := range at {
		peers[conchName(i)] = addr
	}
	return peers
}

// allUp waits until a peer is connected to so many others.
func allUp(ctx context.Context, peer *conch.Peer, want int) error {
	for {
		changed, up := peer.PeersChanged(), 0
		for _, p := range peer.Status().Peers {
			if p.Up {
				up++
			}
		}
		if up == want {
			return nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return fmt.Errorf("%d of %d other peers are up", up, want)
		}
	}
}

func dialConch(socket string, ttl time.Duration) (*client.Client, error) {
	return client.Dial(context.Background(), client.Config{Addr: "unix:" + socket, TTL: ttl})
}

func buildConch(dir string) (program string, _ error) {
	program = filepath.Join(dir, "conch")
	build := exec.Command("go", "build", "-o", program, "./cmd/conch")
	build.Dir = "../.."
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("go build ./cmd/conch: %w\n%s", err, out)
	}
	return program, nil
}

// serveConch builds the command and starts three peers.
func serveConch(dir string, n *network) (servers, []string, error) {
	program, err := buildConch(dir)
	if err != nil {
		return nil, nil, err
	}
	at, err := n.addresses(processes)
	if err != nil {
		return nil, nil, err
	}
	var list servers
	var sockets []string
	for i := range at {
		name := conchName(i)
		socket := filepath.Join(dir, name+".sock")
		args := []string{program, "peer", "--name", name, "--socket", socket, "--dir", filepath.Join(dir, name), "--log-level", "warn"}
		for peer, addr := range conchPeers(n.from(i, at)) {
			args = append(args, "--peer", peer+"="+addr)
		}
		p, err := start(dir, args...)
		if err != nil {
			return list, nil, err
		}
		list, sockets = append(list, p), append(sockets, socket)
	}
	return list, sockets, list.await(func() error {
		for _, socket := range sockets {
			c, err := dialConch(socket, 0)
			if err != nil {
				return err
			}
			defer c.Close()
			status, err := c.Status(context.Background())
			if err != nil {
				return err
			}
			for _, p := range status.Peers {
				if !p.Up {
					return fmt.Errorf("peer %s is not up", p.Name)
				}
			}
		}
		return nil
	})
}

type conchClient struct {
	mutex   func(string) *conch.Mutex
	held    held[*conch.Hold]
	options []conch.Option
}

func (c conchClient) Share(n int) ([]locker, func(), error) {
	return copies(n, func() locker { return conchClient{c.mutex, held[*conch.Hold]{}, c.options} })
}

func (c conchClient) Lock(ctx context.Context, lock string) error {
	hold, err := c.mutex(lock).Lock(ctx, c.options...)
	if err == nil {
		c.held[lock] = hold
	}
	return err
}

func (c conchClient) Taken(ctx context.Context, lock string) error {
	_, err := c.mutex(lock).TryLock(ctx, c.options...)
	if errors.Is(err, conch.ErrNotAcquired) {
		return nil
	}
	return cmp.Or(err, errFree)
}

func (c conchClient) Unlock(lock string) error {
	hold, err := c.held.take(lock)
	if err != nil {
		return err
	}
	return hold.Unlock()
}
