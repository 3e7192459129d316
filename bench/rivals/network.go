package main

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// network connects the sites of one service. Each site has a server and a process of clients.
// Connections between sites go through proxies, which delay and count their bytes.
type network struct {
	trip      time.Duration // If the round trip is 0, there are no proxies.
	far       map[string]string
	listeners []net.Listener
	bytes     atomic.Int64
}

func newNetwork(trip time.Duration) *network { return &network{trip: trip, far: map[string]string{}} }

// addresses returns free addresses on loopback, each of which other sites can reach.
func (n *network) addresses(count int) ([]string, error) {
	var list []string
	for range count {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer l.Close()
		list = append(list, l.Addr().String())
		if err := n.expose(l.Addr().String()); err != nil {
			return nil, err
		}
	}
	return list, nil
}

// expose starts the proxy for an address.
func (n *network) expose(addr string) error {
	if n.trip == 0 {
		return nil
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	n.far[addr], n.listeners = l.Addr().String(), append(n.listeners, l)
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go n.proxy(c, addr)
		}
	}()
	return nil
}

// elsewhere is a site that has no server.
const elsewhere = -1

// from returns the addresses of the servers, one for each site, as one site sees them.
func (n *network) from(site int, servers []string) []string {
	seen := slices.Clone(servers)
	for i, addr := range servers {
		if far, ok := n.far[addr]; ok && i != site {
			seen[i] = far
		}
	}
	return seen
}

// close stops the proxies. Their connections end with the processes that use them.
func (n *network) close() {
	for _, l := range n.listeners {
		_ = l.Close()
	}
}

func (n *network) proxy(c net.Conn, addr string) {
	defer c.Close()
	server, err := net.Dial("tcp", addr)
	if err != nil {
		return
	}
	var back sync.WaitGroup
	back.Go(func() { n.delay(c, server) })
	n.delay(server, c)
	back.Wait()
}

// delay passes on what it reads half a round trip later. It reads on meanwhile, so the delay
// does not limit the throughput. It closes to when from has ended.
func (n *network) delay(to io.WriteCloser, from io.Reader) {
	defer to.Close()
	t, err := newTimer()
	if err != nil {
		fmt.Fprintln(os.Stderr, "rivals: a proxy drops a connection:", err)
		return
	}
	defer t.close()
	type chunk struct {
		due  time.Time
		data []byte
	}
	chunks := make(chan chunk, 4096)
	go func() {
		defer close(chunks)
		for buffer := make([]byte, 32<<10); ; {
			size, err := from.Read(buffer)
			if err != nil {
				return
			}
			n.bytes.Add(int64(size))
			chunks <- chunk{time.Now().Add(n.trip / 2), bytes.Clone(buffer[:size])}
		}
	}()
	for c := range chunks {
		t.sleepUntil(c.due)
		_, _ = to.Write(c.data) // If that side is gone, the other direction ends the connection.
	}
}
