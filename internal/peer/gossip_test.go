package peer_test

import (
	"context"
	"sync"
	"testing"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/discovery"
	"github.com/conchlock/conch/internal/virtual"
)

// gossip is a discovery.Finder that tells everybody at once who comes and goes.
type gossip struct {
	mu      sync.Mutex
	present map[string]*search
}

type search struct {
	gossip *gossip
	self   discovery.Self
	told   func(discovery.News)
}

func (*gossip) Peers() (discovery.Peers, error) { return nil, nil }

func (g *gossip) Find(_ context.Context, self discovery.Self, told func(discovery.News)) (discovery.Search, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	s := &search{g, self, told}
	for _, other := range g.present {
		other.told(s.news(discovery.Found))
		told(other.news(discovery.Found))
	}
	g.present[self.Name] = s
	return s, nil
}

func (s *search) news(kind discovery.NewsKind) discovery.News {
	return discovery.News{Kind: kind, Name: s.self.Name, Addr: s.self.Addr, Incarnation: s.self.Incarnation, Voter: s.self.Voter}
}

func (s *search) Addr() string { return s.self.Addr }

func (s *search) Leave() error {
	s.gossip.mu.Lock()
	defer s.gossip.mu.Unlock()
	delete(s.gossip.present, s.self.Name)
	for _, other := range s.gossip.present {
		other.told(s.news(discovery.Left))
	}
	return nil
}

func (g *gossip) configure(cfg *conch.Config) {
	cfg.Peers, cfg.Discovery, cfg.Voters, cfg.Managed = nil, g, []string{"a", "b", "c"}, cfg.Name < "x"
	cfg.Advertise = virtual.Addr(cfg.Name)
}

func TestVoterThatLeavesBeforeItsLinkEndsIsForgotten(t *testing.T) {
	g := &gossip{present: make(map[string]*search)}
	run(t, func(c *cluster) {
		pass(3 * ttl)
		if err := g.present["c"].Leave(); err != nil {
			c.t.Fatal(err)
		}
		pass(ttl)
		c.become("a", "ab")
		if !c.knows("a", "c") {
			c.t.Fatal("c is forgotten while its link works")
		}
		c.Crash(c.peers["c"]) // Closing the peer would repeat the news.
		if pass(3 * ttl); c.knows("a", "c") {
			c.t.Error("c is not forgotten")
		}
	}, g.configure)
}

func TestVotersChangeWithGossip(t *testing.T) {
	found := (&gossip{present: make(map[string]*search)}).configure
	run(t, func(c *cluster) {
		for _, name := range []string{"d", "e", "f", "x"} {
			c.install(name, name, found)
		}
		pass(3 * ttl)
		hold := c.hold("x")
		c.crash("c")
		c.become("a", "ab", "abd", "abde", "abdef", "bdef", "def") // A voter has links to all that may get a vote.
		c.works("abdefx", "def")                                   // Former voters stay, as peers that come and go.
		c.stop("a")
		c.stop("b")
		c.install("y", "y", found) // It believes in voters of which none is left.
		c.works("y", "def")
		for _, name := range []string{"a", "b", "c"} {
			if c.knows("d", name) || c.knows("x", name) || c.knows("y", name) {
				c.t.Errorf("%s is not forgotten", name)
			}
		}
		c.start("c")
		c.crash("f")
		c.works("cdexy", "def")
		if err := hold.Unlock(); err != nil {
			c.t.Errorf("the hold has not lasted: %v", err)
		}
	}, found)
}
