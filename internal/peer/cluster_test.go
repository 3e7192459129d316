package peer_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
	"github.com/conchlock/conch/internal/peer/node"
	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/internal/virtual"
)

const ttl = time.Second

// cluster is a managed cluster of real peers, whose names are single letters. While it runs, all
// its peers compete for a lock, and count the entries in its note.
type cluster struct {
	*virtual.World
	t       *testing.T
	configs map[string]conch.Config
	peers   map[string]*conch.Peer
	working sync.WaitGroup
	idle    atomic.Bool // Nobody competes.

	mu      sync.Mutex
	holder  *conch.Hold     // the latest
	inside  context.Context // It ends when that holder calls Unlock.
	written int             // the highest count that the voters have confirmed
}

// pass lets virtual time pass, until every peer has done what was due.
func pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// run runs a test in virtual time, with the founders a, b and c.
func run(t *testing.T, test func(c *cluster), configure ...func(*conch.Config)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		c := &cluster{World: virtual.NewWorld(), t: t, configs: make(map[string]conch.Config), peers: make(map[string]*conch.Peer)}
		defer func() {
			for name := range c.peers {
				c.stop(name)
			}
			c.working.Wait()
		}()
		for _, name := range []string{"a", "b", "c"} {
			c.configure(name, "abc", configure...)
			c.start(name)
		}
		time.Sleep(2 * ttl)
		test(c)
	})
}

// configure says whom a peer lists at its next start.
func (c *cluster) configure(name, lists string, configure ...func(*conch.Config)) {
	cfg := conch.Config{Name: name, Peers: conch.Peers{}, TTL: ttl, Managed: true}
	for other := range strings.SplitSeq(lists, "") {
		cfg.Peers[other] = virtual.Addr(other)
	}
	for _, f := range configure {
		f(&cfg)
	}
	c.configs[name] = cfg
}

// start starts a peer, or starts it again.
func (c *cluster) start(name string) {
	c.t.Helper()
	c.stop(name)
	peer, err := c.Join(c.t.Context(), c.configs[name])
	if err != nil {
		c.t.Fatal(err)
	}
	c.peers[name] = peer
	c.working.Go(func() {
		for peer.Err() == nil {
			if !c.idle.Load() {
				c.enter(peer)
			}
			time.Sleep(ttl / 3)
		}
	})
}

// install starts a peer on a new machine.
func (c *cluster) install(name, lists string, configure ...func(*conch.Config)) {
	c.t.Helper()
	c.stop(name)
	c.Wipe(name)
	c.configure(name, lists, configure...)
	c.start(name)
}

func (c *cluster) stop(name string) {
	if peer := c.peers[name]; peer != nil {
		_ = peer.Close() // It may have crashed.
	}
}

func (c *cluster) crash(name string) {
	c.Crash(c.peers[name])
	c.stop(name)
}

// cut cuts each of some peers off from each of some others, or joins them again.
func (c *cluster) cut(some, others string, cut bool) {
	for a := range strings.SplitSeq(some, "") {
		for b := range strings.SplitSeq(others, "") {
			c.SetCut(a, b, cut)
		}
	}
}

// enter takes the lock once, and checks for a second holder, a smaller token and a lost note. It
// reports whether it has counted the entry.
func (c *cluster) enter(peer *conch.Peer) bool {
	ctx, cancel := context.WithTimeout(context.Background(), 5*ttl)
	defer cancel()
	hold, err := peer.Mutex("count").Lock(ctx)
	if err != nil {
		return false
	}
	defer func() { _ = hold.Unlock() }() // It may be lost.
	inside, leave := context.WithCancel(context.Background())
	defer leave() // Unlock passes the lock on before it ends the hold's context.
	c.mu.Lock()
	if c.holder != nil && (c.inside.Err() == nil && c.holder.Context().Err() == nil || c.holder.Token() >= hold.Token()) {
		c.t.Errorf("%s enters with token %d after %d, whose context has the error %v", peer.Name(), hold.Token(), c.holder.Token(), c.holder.Context().Err())
	}
	c.holder, c.inside = hold, inside
	written := c.written
	c.mu.Unlock()
	note, err := hold.Note(ctx)
	if err != nil {
		return false
	}
	count := 0
	_, _ = fmt.Sscan(string(note), &count) // The first note is empty.
	if count < written {
		c.t.Errorf("%s reads %d, although %d was written", peer.Name(), count, written)
	}
	time.Sleep(ttl / 50)
	if hold.SetNote(ctx, fmt.Append(nil, count+1)) != nil {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.written = max(c.written, count+1)
	return true
}

// hold takes a lock that nobody else wants.
func (c *cluster) hold(at string) *conch.Hold {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), 5*ttl)
	defer cancel()
	hold, err := c.peers[at].Mutex("long").Lock(ctx)
	if err != nil {
		c.t.Fatal(err)
	}
	return hold
}

func (c *cluster) node(name string) *node.Node { return env.Open(c.peers[name]).Node }

// change describes members with a vote by small letters, and those without one by capitals.
func (c *cluster) change(at, members string) membership.Change {
	now := c.node(at).Membership().Configuration
	change := membership.Change{Base: now.Version, TTL: now.TTL}
	for letter := range strings.SplitSeq(members, "") {
		name := strings.ToLower(letter)
		change.Members = append(change.Members, algo.Member{Name: algo.PeerName(name), Addr: virtual.Addr(name), Votes: name == letter})
	}
	return change
}

func (c *cluster) propose(at string, change membership.Change, within time.Duration) error {
	ctx, cancel := context.WithTimeout(c.t.Context(), within)
	defer cancel()
	_, err := c.node(at).Agreement.Propose(ctx, change)
	return err
}

// become makes one change after the other, and leaves the links time after each.
func (c *cluster) become(at string, steps ...string) {
	c.t.Helper()
	for _, members := range steps {
		if err := c.propose(at, c.change(at, members), time.Minute); err != nil {
			c.t.Fatalf("%s proposes %s: %v", at, members, err)
		}
		time.Sleep(ttl / 2)
	}
}

// members describes the configuration of a peer as change does.
func (c *cluster) members(at string) (letters string) {
	for _, m := range c.node(at).Membership().Configuration.Members {
		if m.Votes {
			letters += string(m.Name)
		} else {
			letters += strings.ToUpper(string(m.Name))
		}
	}
	return letters
}

// works demands that after a while some peers have the given members, and get the lock.
func (c *cluster) works(peers, members string) {
	c.t.Helper()
	time.Sleep(5 * time.Second)
	for name := range strings.SplitSeq(peers, "") {
		if got := c.members(name); got != members {
			c.t.Fatalf("%s has the members %s, want %s", name, got, members)
		}
		if !c.enter(c.peers[name]) {
			c.t.Fatalf("%s does not get the lock or its note: %v", name, c.peers[name].Ready())
		}
	}
}

// stuck demands that after a while a peer gets no lock, and that it says why.
func (c *cluster) stuck(name, why string) {
	c.t.Helper()
	time.Sleep(5 * time.Second)
	if c.enter(c.peers[name]) {
		c.t.Errorf("%s gets the lock", name)
	}
	if err := c.peers[name].Ready(); err == nil || !strings.Contains(err.Error(), why) {
		c.t.Errorf("%s is not ready because of %v, want %q", name, err, why)
	}
}

// knows reports whether a peer has another in its status.
func (c *cluster) knows(name, other string) bool {
	return slices.ContainsFunc(c.peers[name].Status().Peers, func(p conch.PeerStatus) bool { return p.Name == other })
}
