// Package proxy forwards connections for a test, which can break, refuse and stall them. It works
// with real sockets, and with pipes under testing/synctest.
package proxy

import (
	"io"
	"net"
	"sync"
)

// Faults says what a proxy does wrong. The zero value forwards everything.
type Faults struct {
	// Refuse breaks every connection, also new ones.
	Refuse bool
	// Stall holds back all data, but keeps the connections open.
	Stall bool
	// BreakAfter, if positive, is the number of bytes that may still pass, in both directions
	// together. Then all connections break once.
	BreakAfter int
}

// Config says where a proxy leads.
type Config struct {
	// Dial connects to the server. If it fails, the client is refused.
	Dial func() (net.Conn, error)
	// Intercept, if set, is called for each connection. What the client sends goes to the returned
	// writer instead of the server.
	Intercept func(client, server net.Conn) io.Writer
}

// Proxy forwards the connections of a listener. Its methods are safe for concurrent use.
type Proxy struct {
	cfg      Config
	listener net.Listener
	work     sync.WaitGroup

	mu      sync.Mutex
	changed sync.Cond // of faults and conns
	faults  Faults
	conns   map[net.Conn]bool
	refused int
}

// New starts a proxy. It takes over the listener.
func New(listener net.Listener, cfg Config) *Proxy {
	p := &Proxy{cfg: cfg, listener: listener, conns: make(map[net.Conn]bool)}
	p.changed.L = &p.mu
	p.work.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			p.work.Go(func() { p.serve(client) })
		}
	})
	return p
}

// Addr returns the address that clients connect to.
func (p *Proxy) Addr() string { return p.listener.Addr().String() }

// Close breaks all connections, and waits for the proxy's goroutines.
func (p *Proxy) Close() {
	_ = p.listener.Close() // Its owner may have closed it.
	p.Set(func(f *Faults) { f.Refuse = true })
	p.work.Wait()
}

// Set changes the faults.
func (p *Proxy) Set(change func(*Faults)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	change(&p.faults)
	if p.faults.Refuse {
		p.breakLocked()
	}
	p.changed.Broadcast()
}

// Break breaks the connections that exist now.
func (p *Proxy) Break() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.breakLocked()
}

// Refused returns how many clients were refused.
func (p *Proxy) Refused() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.refused
}

func (p *Proxy) breakLocked() {
	for conn := range p.conns {
		reset(conn)
	}
	clear(p.conns)
	p.changed.Broadcast()
}

// reset closes a connection as a crash does.
func reset(conn net.Conn) {
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.SetLinger(0) // It only fails if the connection is closed.
	}
	_ = conn.Close()
}

func (p *Proxy) serve(client net.Conn) {
	server := p.connect(client)
	if server == nil {
		reset(client)
		return
	}
	var toServer io.Writer = server
	if p.cfg.Intercept != nil {
		toServer = p.cfg.Intercept(client, server)
	}
	p.work.Go(func() {
		p.forward(client, server)
		_ = client.Close()
	})
	p.forward(toServer, client)
	_ = server.Close()
}

// connect returns a connection to the server for a client, or nil if the client is refused.
func (p *Proxy) connect(client net.Conn) net.Conn {
	p.mu.Lock()
	refuse := p.faults.Refuse
	p.mu.Unlock()
	var server net.Conn
	if !refuse {
		var err error
		server, err = p.cfg.Dial()
		refuse = err != nil
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	if refuse {
		p.refused++
		return nil
	}
	p.conns[client], p.conns[server] = true, true
	if p.faults.Refuse { // It was set during the dial.
		p.breakLocked()
	}
	return server
}

// forward copies one direction until either side is gone.
func (p *Proxy) forward(to io.Writer, from net.Conn) {
	buffer := make([]byte, 32<<10)
	for {
		n, err := from.Read(buffer)
		n, last := p.admit(from, n)
		if n > 0 {
			if _, failed := to.Write(buffer[:n]); failed != nil {
				err = failed
			}
		}
		if last {
			p.Break()
		}
		if last || err != nil {
			return
		}
	}
}

// admit waits while the proxy stalls. It returns how many of n bytes may pass, and whether the
// connections break after them.
func (p *Proxy) admit(from net.Conn, n int) (admitted int, last bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for p.faults.Stall && p.conns[from] {
		p.changed.Wait()
	}
	if p.faults.BreakAfter <= 0 {
		return n, false
	}
	n = min(n, p.faults.BreakAfter)
	p.faults.BreakAfter -= n
	return n, p.faults.BreakAfter == 0
}
