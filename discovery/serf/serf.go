// Package serf finds the peers of a cluster by gossip. Each peer needs the address of
// one other peer to start with. The peers then learn about each other, and notice when
// one joins, moves, fails or leaves. The package embeds github.com/hashicorp/serf.
//
// The safety of locks does not depend on this package. Anyone who has the key or,
// without a key, can reach the port, can make false claims. This can cost time, but it
// never allows a second holder.
//
// The package adds the following to Serf:
//
//   - It keeps looking for peers that have been away for so long that Serf has
//     forgotten them. So a partition of any length heals. Serf itself gives up after
//     its reconnect timeout.
//   - It remembers known peers across restarts, including those that failed or left,
//     which Serf's own snapshot omits.
//   - If two peers have the same name, both are told, and the first one stays. Serf
//     would let the other peers vote and shut one down. That is switched off, because
//     a wrong result would leave a working peer cut off.
//   - It reports each problem once, and says how to solve it.
package serf

import (
	"context"
	"fmt"
	"log"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/discovery"
	"github.com/conchlock/conch/internal/sys/resolve"
)

// Source finds peers by gossip. It is a discovery.Finder. The zero value listens on
// port 7946, on the host of the peer's own address, and waits for others to join.
type Source struct {
	// Join lists gossip addresses, HOST:PORT, of other peers. One that is up is enough.
	// If a name resolves to several addresses, all are tried. The peer's own address
	// may be in the list, so all peers can use the same one. With more addresses it is
	// more likely that one is up, but each one that is down costs an attempt every half
	// a minute. If Join is empty, the peer starts alone and waits for others to join
	// it.
	Join []string

	// Bind is the address to gossip on, HOST:PORT. Other peers must be able to reach it
	// by both UDP and TCP. Port 0 selects a free port. The default is port 7946 on the
	// host of the peer's own address.
	Bind string

	// Advertise is the address, HOST:PORT, at which other peers reach Bind, if it is
	// different, for example behind a NAT. The default is Bind. If Bind is all
	// addresses of this machine (0.0.0.0 or [::]), the default is the host of the
	// peer's own address with the port of Bind.
	Advertise string

	// Keyring is the path of a file with encryption keys for the gossip. Each line has
	// one key of 16, 24 or 32 random bytes in base64 (head -c 32 /dev/urandom |
	// base64), and # starts a comment. Outgoing messages are encrypted with the first
	// key (AES-GCM). Incoming messages are tried with all keys.
	//
	// The file is read again when it changes. To replace a key without an interruption,
	// add the new key to every file, then move it to the first line of every file, then
	// remove the old key from every file.
	//
	// Without a Keyring, anyone who can reach the port can read and forge the gossip.
	Keyring string

	// Dir is an existing directory in which the peer remembers other peers across
	// restarts, in a small file named gossip.txt. Each peer needs its own directory.
	// Without it, a restarted peer has only Join to find the others.
	Dir string

	// Network says how far apart the peers are. On a faster network, peers wait less
	// for an answer. They notice failures sooner, but send more packets and raise more
	// false alarms.
	Network Network

	test seams
}

// seams are what tests put in; the zero value is for everybody else.
type seams struct {
	tune   func(*serf.Config)
	lookup func(ctx context.Context, host string) ([]netip.Addr, error)
	listen func(*memberlist.NetTransportConfig) (transport, error)
	dial   func(ctx context.Context, addr string) (net.Conn, error)
}

// complete gives everybody else what it was not given.
func (s *seams) complete() {
	if s.lookup == nil {
		s.lookup = resolve.New().IPs
	}
	if s.listen == nil {
		s.listen, s.dial = listenNet, dialNet
	}
}

var _ discovery.Finder = Source{}

// Peers returns no peers, because all of them are found by gossip. It returns an error
// if the keyring cannot be used.
func (s Source) Peers() (discovery.Peers, error) {
	_, err := openKeyring(s.Keyring, newNotices())
	return discovery.Peers{}, err
}

// Find starts to gossip. See discovery.Finder. Calls of self.Warn and told come from
// the same goroutine.
func (s Source) Find(ctx context.Context, self discovery.Self, told func(discovery.News)) (discovery.Search, error) {
	s.test.complete()
	tags, err := s.check(self)
	if err != nil {
		return nil, err
	}
	at, err := s.place(ctx, self.Addr)
	if err != nil {
		return nil, err
	}
	said := newNotices()
	keys, err := openKeyring(s.Keyring, said)
	if err != nil {
		return nil, err
	}
	seen, err := readContacts(s.Dir, clusterTag(self.Cluster), said)
	if err != nil {
		return nil, err
	}
	doubts := make(chan string, maxDoubts)
	logger := log.New(&lines{said: said, doubts: doubts}, "", 0)
	w, err := listen(at.bind, s.Network.pace().dial, logger, s.test)
	if err != nil {
		return nil, fmt.Errorf("gossip on %s: %w; is another peer there? Give each its own address (Source.Bind, --serf-addr)", at.bind, err)
	}
	at = at.on(w.port())
	if s.Keyring == "" && !at.bind.Addr().IsLoopback() {
		said.once("plain text", fmt.Sprintf("the gossip on %s is plain text, so anyone who can reach it can read and forge it: give all peers a keyring (Source.Keyring, --keyring)", at.bind))
	}
	g := newGate(self, at.advertise, said)
	conf := s.Network.config(w, at, keys.ring, logger)
	conf.NodeName, conf.Tags, conf.Merge = self.Name, tags, g
	events := make(chan serf.Event, eventBuffer)
	conf.EventCh = events
	if s.test.tune != nil {
		s.test.tune(conf)
	}
	agent, err := serf.Create(conf)
	if err != nil {
		w.Shutdown() // a second time, if memberlist did it already
		return nil, fmt.Errorf("gossip on %s: %w", at.bind, err)
	}
	r := &search{
		addr: at.advertise.String(), agent: agent, wire: w, gate: g, said: said, events: events,
		view: newView(self.Name, s.Network.pace().stands, said), self: self, told: told, changed: make(chan struct{}, 1),
		seeker: newSeeker(self.Name, at, s, seen, agent, g, said, doubts), keys: keys,
	}
	r.start(s.Network.pace())
	return r, nil
}

// check says what is wrong with the source or the peer, as far as that can be seen
// without asking anybody. It returns what others will be told.
func (s Source) check(self discovery.Self) (map[string]string, error) {
	if err := algo.PeerName(self.Name).Check(); err != nil {
		return nil, err
	}
	if err := discovery.CheckAddr(self.Addr); err != nil {
		return nil, err
	}
	for _, addr := range s.Join {
		if err := discovery.CheckAddr(addr); err != nil {
			return nil, fmt.Errorf("join (Source.Join, --join): %w", err)
		}
	}
	if s.Network > Loopback {
		return nil, fmt.Errorf("no such network: %d; there are LAN, WAN and Loopback", s.Network)
	}
	return tagsOf(self)
}

// search is a source at work.
type search struct {
	addr   string
	agent  *serf.Serf
	wire   *wire
	gate   *gate
	said   *notices
	events <-chan serf.Event
	view   *view
	self   discovery.Self
	told   func(discovery.News)
	seeker *seeker
	keys   *keyring

	changed chan struct{} // members have changed
	cancel  context.CancelFunc
	work    sync.WaitGroup // all but drain
	drained sync.WaitGroup
	leaving sync.Once
	left    error
}

// Addr returns where others join.
func (r *search) Addr() string { return r.addr }

// start begins the four loops of a search. Each owns what it works on.
func (r *search) start(p pace) {
	ctx, cancel := context.WithCancel(context.Background())
	r.cancel = cancel
	r.drained.Go(r.drain)
	r.work.Go(func() { r.tell(ctx) })
	r.work.Go(func() { r.seeker.run(ctx) })
	if r.keys.ring != nil {
		r.work.Go(func() { r.keys.watch(ctx, p.keys) })
	}
}

// drain takes serf's events, so that serf never waits, and makes of them no more
// than a hint that something has changed. It ends some time after serf, and what
// serf says still later finds room in the buffer.
func (r *search) drain() {
	for {
		select {
		case <-r.events:
			hint(r.changed)
		case <-r.agent.ShutdownCh():
			return
		}
	}
}

// eventBuffer is more than serf can say after its end.
const eventBuffer = 1024

// tell compares the members with what was told last, and tells the difference. So
// news of a peer that come faster than they are taken become one.
func (r *search) tell(ctx context.Context) {
	for {
		members := r.agent.Members()
		r.gate.know(members)
		news, again := r.view.look(members, time.Now())
		hint(r.seeker.wake)
		for _, n := range news {
			if ctx.Err() == nil && r.told != nil {
				r.told(n)
			}
		}
		for _, text := range r.said.take() {
			if ctx.Err() == nil && r.self.Warn != nil {
				r.self.Warn(text)
			}
		}
		select { // thirty that come at once cause a thousand changes
		case <-ctx.Done():
			return
		case <-time.After(settle):
		}
		var late <-chan time.Time
		if again > 0 {
			late = time.After(again)
		}
		select {
		case <-ctx.Done():
			return
		case <-r.changed:
		case <-r.said.wake:
		case <-late:
		}
	}
}

// settle is how long changes are gathered after a look at the members.
const settle = 20 * time.Millisecond

// Leave tells the others, and ends the search. It takes two seconds at most. Of
// memberlist's goroutines one may outlive it, until the answer to its last probe
// is overdue: for the preset's probe interval, eight times that under load.
func (r *search) Leave() error {
	return r.end(true)
}

// end ends the search, in good order or, as tests have it, as a crash does.
func (r *search) end(orderly bool) error {
	r.leaving.Do(func() {
		r.cancel()
		r.wire.hangUp() // an attempt to join under way fails at once
		r.work.Wait()
		// Whoever is refused because of its name must not say goodbye: the others would
		// take that for the goodbye of the first of the name.
		if orderly && !r.gate.contested() {
			r.agent.Leave() // what it says does not matter: the others will notice anyway
		}
		r.left = r.agent.Shutdown()
		r.drained.Wait()
	})
	return r.left
}

// hint wakes whoever waits on c, now or later.
func hint(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
