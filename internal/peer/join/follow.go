package join

import (
	"context"
	"slices"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/sys/backoff"
)

// A member that the others refuse, or that lacks the CA's key, cannot learn why over a link. So it
// asks them in exchanges.

const (
	askEvery   = 2 * time.Second
	askLongest = 10 * time.Second
	askMany    = 3 // members at a time
)

// current reports whether the member has links to a majority of the voters, and so hears of new versions.
func (m *Member) current() bool { return m.majorityWithout("") }

// majorityWithout is current if one voter counts as down.
func (m *Member) majorityWithout(absent algo.PeerName) bool {
	s := m.cluster.Load().Survey()
	voters := s.Voters()
	down := slices.DeleteFunc(slices.Clone(voters), func(name algo.PeerName) bool { return s.Peers[name].Up && name != absent })
	return 2*len(down) < len(voters)
}

// run keeps the member's keys up to date, and stops the peer if it was removed or has moved.
func (m *Member) run() {
	node := m.cluster.Load().Node
	inVain := 0 // members that were asked since one had a later version
	before := m.Configuration()
	// Exchanges cost the others a handshake each, which they may be too busy for.
	pauses := backoff.Backoff{Min: askEvery, Max: askLongest}
	for turn := 0; ; turn += askMany { // In the first turn, no link is up yet.
		c, k := m.Configuration(), m.ownKeys()
		if k.movedIn(c) {
			node.Fail(ErrMoved)
			return
		}
		if !k.listedIn(c) && !m.handOver(m.ctx, c) {
			return
		}
		removed, pause := !k.listedIn(c) || m.abandoned(), askEvery
		m.noteVersion(before, c)
		m.forgetPlaces()
		m.forgetCopies(c)
		before = c
		var replies []reply
		if _, hasCA := k.authority(c.CA); !removed && (!hasCA || turn > 0 && !m.current()) {
			replies = m.askSome(c, inTurn(m.others(c), turn), inTurn(m.callers(c), turn))
			if inVain += askMany; slices.ContainsFunc(replies, func(r reply) bool { return r.Version > c.Version }) {
				inVain = 0
			} else if inVain >= len(c.Members) {
				replies = append(replies, m.askGuide(c)...)
			}
			removed, pause = m.learn(c, replies), pauses.Next()
		} else if turn > 0 {
			m.askSome(c, nil, nil) // Copies are best recognized while their originals are within reach.
			m.dropGuide()
			pauses.Reset()
		}
		if removed {
			m.retire()
			return
		}
		if m.mustRestart(replies) {
			node.Fail(ErrMoved)
			return
		}
		select {
		case <-m.changed:
		case <-time.After(pause):
		case <-node.Done():
			return
		case <-m.ctx.Done():
			return
		}
	}
}

// noteVersion records the CA that is in use and the member's new addresses, for Inspect.
func (m *Member) noteVersion(before, c algo.Configuration) {
	k := m.ownKeys()
	if _, hasCA := k.authority(c.CA); hasCA && k.CA != c.CA {
		m.save(func(k *keys) { k.CA = c.CA })
	}
	m.noteAddress(before, c)
}

// save is update for a change that is made again if it fails.
func (m *Member) save(edit func(*keys)) {
	if err := m.update(edit); err != nil {
		m.logger.Warn("the state directory cannot be written", "error", err)
	}
}

// ask makes an exchange with a server that verify accepts. It reports false if there is no reply
// from this cluster.
func (m *Member) ask(ctx context.Context, addr string, verify verifier) (reply, bool) {
	return m.askWith(ctx, addr, verify, m.request())
}

func (m *Member) request() request {
	k := m.ownKeys()
	return request{Version: m.Configuration().Version, CA: k.CA, Addr: k.Addr}
}

// askWith is ask for a given request.
func (m *Member) askWith(ctx context.Context, addr string, verify verifier, q request) (reply, bool) {
	cert, err := m.certificate()
	if err != nil {
		return reply{}, false
	}
	c, k := m.Configuration(), m.ownKeys()
	r, err := m.host.exchange(ctx, addr, cert, verify, q)
	if k.Next != nil && r.Cluster == c.Cluster && r.excludes(c) { // The voters may have listed its second key instead.
		if cert, err = k.certifyNext(); err == nil {
			r, err = m.host.exchange(ctx, addr, cert, verify, q)
		}
	}
	if r.Cluster != 0 && r.Cluster != c.Cluster && !m.orphaned.Swap(true) {
		m.logger.Warn("the cluster was recovered without this member: "+startAgain, "says", addr)
	}
	return r, err == nil && r.Cluster == c.Cluster
}

// others returns the other members.
func (m *Member) others(c algo.Configuration) []algo.Member {
	self := algo.PeerName(m.ownKeys().Name)
	return slices.DeleteFunc(slices.Clone(c.Members), func(o algo.Member) bool { return o.Name == self })
}

// askGuide asks the members that a new invitation names, for a member that reaches none of those it
// knows. It can recognize them only by the CA, as a joiner does, so each invitation serves once.
func (m *Member) askGuide(c algo.Configuration) []reply {
	if m.guide == nil || m.guide.CA != c.CA {
		return nil
	}
	for _, addr := range m.guide.Addrs {
		if r, ok := m.ask(m.ctx, addr, issuedBy(c.CA)); ok && r.Version > c.Version {
			m.dropGuide()
			return []reply{r}
		}
	}
	return nil
}

func (m *Member) dropGuide() {
	if guide := m.guide; guide != nil {
		m.guide = nil
		m.save(func(k *keys) { k.Invitation = guide.ID() })
	}
}

// learnCA stores the key of the present CA, if a reply has it and this member does not.
func (m *Member) learnCA(r reply) {
	if m.cluster.Load() == nil {
		return // A machine that moves asks before its peer starts, and must not write its keys then.
	}
	if ca := m.Configuration().CA; r.Authority != nil && r.Authority.fingerprint() == ca && m.ownKeys().CA != ca {
		m.save(func(k *keys) {
			k.addAuthority(*r.Authority)
			k.CA = ca
		})
	}
}

// learn takes what is new in the replies. It reports whether they show that this member was removed.
func (m *Member) learn(c algo.Configuration, replies []reply) (removed bool) {
	for _, r := range replies {
		if r.Configuration != nil {
			m.cluster.Load().Node.Agreement.Learn(algo.Configuration(*r.Configuration))
		}
		m.learnCA(r)
		removed = removed || r.excludes(c)
	}
	return removed
}
