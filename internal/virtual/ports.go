package virtual

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
	"github.com/conchlock/conch/internal/peer/join"
	"github.com/conchlock/conch/internal/peer/state"
	"github.com/conchlock/conch/internal/peer/transport"
)

// Founding and joining run over real TLS, on connections in memory. Links only compare the keys.

// Init founds a cluster, as conch.Init does. It needs Config.Name, and so does a Join with an invitation.
func (w *World) Init(ctx context.Context, cfg conch.Config) (invitation string, err error) {
	if cfg.Advertise == "" && !cfg.Local {
		cfg.Advertise = Addr(cfg.Name)
	}
	return conch.Init(ctx, w.on(cfg.Name, cfg))
}

// HasJoined reports whether the disk of a peer is, or was, that of a member by invitation.
func (w *World) HasJoined(name string) bool {
	r, _ := w.disk(name).Membership()
	return r.Configuration.PinsKeys()
}

// host returns a machine.
func (w *World) host(name string) join.Host {
	return join.Host{
		Dial: func(ctx context.Context, addr string) (net.Conn, error) { return w.Dial(ctx, name, addr) },
		Bind: func(addr string) (net.Listener, error) { return w.Bind(name, addr) },
		Disk: w.disk(name),

		Lookup:    func(_ context.Context, host string) ([]string, error) { return w.lookup(name, host), nil },
		Lacks:     func(host string) bool { return w.lacks(name, host) },
		Successor: func(string) (string, error) { return hostOf(w.Addr(name)), nil },
	}
}

// address is a net.Addr.
type address string

func (address) Network() string  { return "tcp" }
func (a address) String() string { return string(a) }

// port is the listener at the address of a peer.
type port struct {
	*Listener
	world *World
	name  string
	addr  string // that the machine had when the port was opened
}

// Alias gives the machine of a peer a further address, and takes that from any other.
func (w *World) Alias(addr, name string) {
	w.links.Alias(addr, algo.PeerName(name))
	w.mu.Lock()
	defer w.mu.Unlock()
	w.aliases[addr] = Addr(name)
}

// Bind opens the port of a peer's machine. The address is one of that machine's, or :PORT.
func (w *World) Bind(name, addr string) (net.Listener, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	own := w.addrOf(name)
	switch {
	case !strings.HasSuffix(own, addr) && w.aliases[addr] != Addr(name):
		return nil, errors.New("cannot assign requested address")
	case w.ports[own] != nil:
		return nil, errors.New("address already in use")
	}
	w.ports[own] = &port{NewListener(), w, name, own}
	return w.ports[own], nil
}

// Addr implements net.Listener.
func (p *port) Addr() net.Addr { return address(p.addr) }

// Close implements net.Listener.
func (p *port) Close() error {
	p.world.mu.Lock()
	defer p.world.mu.Unlock()
	if p.world.ports[p.addr] == p {
		delete(p.world.ports, p.addr)
	}
	return p.Listener.Close()
}

// Dial connects from the machine of a peer to the port of one that is joining or has joined.
// It tries the addresses of a name from SetName in turn.
func (w *World) Dial(ctx context.Context, from, addr string) (conn net.Conn, err error) {
	host, port, _ := net.SplitHostPort(addr)
	for _, target := range w.lookup(from, host) {
		conn, err = w.connect(ctx, from, net.JoinHostPort(target, port))
		if err == nil {
			break
		}
	}
	return conn, err
}

// question is a name that a machine looks up.
type question struct{ machine, name string }

// SetName makes a DNS name lead from one machine to the machines of some peers, in that order. Only the
// exchanges for joining follow such a name. Without peers, the name is like any other again.
func (w *World) SetName(machine, name string, peers ...string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var hosts []string
	for _, peer := range peers {
		hosts = append(hosts, hostOf(w.addrOf(peer)))
	}
	w.names[question{machine, name}] = hosts
}

// lookup returns the hosts that a name stands for at a machine. Usually that is the name itself.
func (w *World) lookup(machine, name string) []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if hosts := w.names[question{machine, name}]; hosts != nil {
		return hosts
	}
	return []string{name}
}

// connect is Dial for one address.
func (w *World) connect(ctx context.Context, from, addr string) (net.Conn, error) {
	w.mu.Lock()
	p, local := w.ports[cmp.Or(w.aliases[addr], addr)], w.addrOf(from)
	cut := p != nil && w.cuts[route{algo.PeerName(from), algo.PeerName(p.name)}]
	w.mu.Unlock()
	if p == nil || cut {
		return nil, errRefused
	}
	near, far := bufferedPipe(address(local), address(addr))
	err := errRefused
	select {
	case p.conns <- far:
		return near, nil
	case <-p.closed:
	case <-ctx.Done():
		err = ctx.Err()
	}
	return nil, errors.Join(err, near.Close(), far.Close())
}

// socket is an end of a pipe with addresses.
type socket struct {
	net.Conn
	local, remote address
}

func (s socket) LocalAddr() net.Addr  { return s.local }
func (s socket) RemoteAddr() net.Addr { return s.remote }

// bufferedPipe returns a pipe at which both ends can write at once, as TLS does when it refuses.
func bufferedPipe(from, to address) (near, far net.Conn) {
	near, a := net.Pipe()
	far, b := net.Pipe()
	relay := func(dst, src net.Conn) {
		_, _ = io.Copy(dst, src) // An error ends the connection, like its end.
		_ = dst.Close()
	}
	go relay(a, b)
	go relay(b, a)
	return socket{near, from, to}, socket{far, to, from}
}

// servePins answers at the port of a member until stop is called.
func (w *World) servePins(name, addr string, pins transport.Pins) (stop func(), err error) {
	l, err := w.Bind(name, addr)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(context.Background())
	var work sync.WaitGroup
	work.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			work.Go(func() {
				defer conn.Close()
				defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
				pins.Accept(conn)
			})
		}
	})
	return func() {
		cancel()
		_ = l.Close()
		work.Wait()
	}, nil
}

// ReadKeys implements join.Disk.
func (d *disk) ReadKeys() ([]byte, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.keys, nil
}

// WriteKeys implements join.Disk.
func (d *disk) WriteKeys(data []byte) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.write(); err != nil {
		return err
	}
	d.keys = data
	return nil
}

// Record implements join.Disk.
func (d *disk) Record() (r membership.Record, used bool, err error) {
	r, used = d.Membership()
	return r, used, nil
}

// IsOldCopy implements join.Disk.
func (d *disk) IsOldCopy() (bool, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.saved.oldCopy, nil
}

// Enter implements join.Disk.
func (d *disk) Enter(name algo.PeerName, r membership.Record) error {
	if err := d.KeepMembership(r); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.saved, d.blank = fromWallClock(), !r.Configuration.HasVote(name, r.ID)
	if d.blank {
		d.saved.incarnation, d.saved.floor = state.JoinerNumbers(r)
	}
	return nil
}

// Reenter implements join.Disk.
func (d *disk) Reenter(_ algo.PeerName, r membership.Record) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if err := d.write(); err != nil {
		return err
	}
	clear(d.memos)
	d.saved, d.blank, d.record, d.former = fromWallClock(), true, &r, nil
	d.saved.incarnation, d.saved.floor = state.JoinerNumbers(r)
	return nil
}

// fromWallClock returns the numbers of a directory that has just been made.
func fromWallClock() record {
	now := time.Now().UnixMicro()
	return record{incarnation: algo.Incarnation(now), ceiling: algo.Time(now), floor: algo.Token(now)}
}
