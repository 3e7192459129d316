package service

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/conchlock/conch/internal/access/credential"
	"github.com/conchlock/conch/internal/peer"
	joining "github.com/conchlock/conch/internal/peer/join"
	"github.com/conchlock/conch/internal/peer/node"
	"github.com/conchlock/conch/internal/peer/voters"
	"github.com/conchlock/conch/internal/server/inbound"
	"github.com/conchlock/conch/internal/server/session"
)

// pins follows the configuration of a cluster that pins keys, and ends what rests on a key when that
// is no longer listed. It is nil in other clusters.
type pins struct {
	member  *joining.Member
	node    *node.Node
	cluster *voters.Cluster
	addrs   atomic.Pointer[[]string]
	stop    context.CancelFunc
	work    sync.WaitGroup

	mu    sync.Mutex
	inUse map[string]*pin // by public key
}

// pin is a key that was listed when somebody connected with it.
type pin struct {
	leaf   *x509.Certificate
	listed context.Context
	unlist context.CancelFunc
}

func followPins(peer *peer.Peer) *pins {
	if peer.Member == nil {
		return nil
	}
	p := &pins{member: peer.Member, node: peer.Node, cluster: peer.Voters, inUse: make(map[string]*pin)}
	ctx, stop := context.WithCancel(context.Background())
	p.stop = stop
	changed, version := p.node.Peers.Changed(), p.refresh()
	p.work.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-changed:
			}
			changed = p.node.Peers.Changed()
			if _, now := p.node.Agreement.Voters(); now != version {
				version = p.refresh()
			}
		}
	})
	return p
}

// refresh applies the configuration in force, and returns its version.
func (p *pins) refresh() uint64 {
	c := p.node.Membership().Configuration
	p.addrs.Store(new(credential.Addrs(c)))
	p.mu.Lock()
	defer p.mu.Unlock()
	for key, pin := range p.inUse {
		if p.member.Check(pin.leaf) != nil {
			pin.unlist()
			delete(p.inUse, key)
		}
	}
	return c.Version
}

func (p *pins) close() {
	if p != nil {
		p.stop()
		p.work.Wait()
	}
}

// listed returns a context that ends when the configuration no longer lists a certificate's kind,
// name and key. That may be so already, if it has changed since the handshake.
func (p *pins) listed(leaf *x509.Certificate) context.Context {
	p.mu.Lock()
	defer p.mu.Unlock()
	key, err := string(leaf.RawSubjectPublicKeyInfo), p.member.Check(leaf)
	if known := p.inUse[key]; known != nil && err == nil {
		return known.listed
	}
	ctx, unlist := context.WithCancel(context.Background())
	if err != nil {
		unlist()
	} else {
		p.inUse[key] = &pin{leaf, ctx, unlist}
	}
	return ctx
}

// Door returns whom a peer of a cluster that pins keys lets in over TCP: those whose kind, name and
// key the configuration lists, for as long as it does. It reports false in other clusters.
func (s *Server) Door(logger *slog.Logger) (inbound.Door, bool) {
	if s.access.pins == nil {
		return inbound.Door{}, false
	}
	return inbound.Door{Certs: s.access.pins.member.Certs(), Listed: s.access.pins.listed, Logger: logger}, true
}

// AnnounceRules tells the other members which rules are in force, if the cluster pins keys.
func (s *Server) AnnounceRules() {
	if p := s.access.pins; p != nil {
		p.cluster.SetRules(cmp.Or(s.access.rules().Digest(), voters.NoRules))
	}
}

// bind lets a session end with the key of its client, as it does with a process that dies: requests
// end at once, and holds when their leases do, since the client may still be at work.
func (p *pins) bind(s *session.Session, c *conn) {
	secure, ok := c.Conn.(*tls.Conn)
	if p == nil || !ok {
		return
	}
	if chain := secure.ConnectionState().PeerCertificates; len(chain) > 0 {
		open, end := context.WithCancel(context.Background())
		s.Bind(keyLife{p.listed(chain[0]), open, end}, false)
	}
}

// keyLife is a session.Process that ends when a key is revoked.
type keyLife struct {
	listed, open context.Context
	end          context.CancelFunc
}

func (k keyLife) Wait() bool {
	select {
	case <-k.listed.Done():
		return true
	case <-k.open.Done():
		return false
	}
}

func (k keyLife) Close() { k.end() }

// clientAddrs returns where the members serve clients, if the caller has come over TLS.
func (p *pins) clientAddrs(ctx context.Context) []string {
	if p == nil {
		return nil
	}
	if _, remote := connOf(ctx).Conn.(*tls.Conn); !remote {
		return nil
	}
	return *p.addrs.Load()
}
