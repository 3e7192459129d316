package join

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/backoff"
	"github.com/conchlock/conch/internal/records"
)

// A member that the others refuse, or that lacks the CA's key, cannot learn why over a link. So it
// asks them in exchanges.

const (
	askEvery   = 2 * time.Second
	askLongest = 10 * time.Second
	askMany    = 3 // members at a time
	// catchUpTime is how long a member that has just started may need to learn the current version.
	catchUpTime = 5 * askEvery
)

// current reports whether the member has links to a majority of the voters, and so hears of new versions.
func (m *Member) current() bool {
	s := m.cluster.Load().Survey()
	voters := s.Voters()
	down := slices.DeleteFunc(slices.Clone(voters), func(name algo.PeerName) bool { return s.Peers[name].Up })
	return 2*len(down) < len(voters)
}

// run keeps the member's keys up to date, and stops the peer if it was removed.
func (m *Member) run() {
	node := m.cluster.Load().Node
	inVain := 0 // members that were asked since one had a later version
	before := m.Configuration()
	// Exchanges cost the others a handshake each, which they may be too busy for.
	pauses := backoff.Backoff{Min: askEvery, Max: askLongest}
	for turn := 0; ; turn += askMany { // In the first turn, no link is up yet.
		c, k := m.Configuration(), m.ownKeys()
		if !k.listedIn(c) && !m.handOver(m.ctx, c) {
			return
		}
		removed, pause := !k.listedIn(c) || m.abandoned(), askEvery
		m.noteVersion(before, c)
		before = c
		if _, hasCA := k.authority(c.CA); !removed && (!hasCA || turn > 0 && !m.current()) {
			replies := m.askSome(c, turn)
			if inVain += askMany; slices.ContainsFunc(replies, func(r reply) bool { return r.Version > c.Version }) {
				inVain = 0
			} else if inVain >= len(c.Members) {
				replies = append(replies, m.askGuide(c)...)
			}
			removed, pause = m.learn(c, replies), pauses.Next()
		} else if turn > 0 {
			m.dropGuide()
			pauses.Reset()
		}
		if removed {
			m.retire()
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
	old, _ := before.Member(algo.PeerName(k.Name))
	if own, _ := c.Member(old.Name); own.Key == old.Key && own.Addr != old.Addr {
		m.save(func(k *keys) { k.Addr, k.ClientAddr = own.Addr, own.ClientAddr })
	}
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
	cert, err := m.certificate()
	if err != nil {
		return reply{}, false
	}
	c := m.Configuration()
	r, err := m.host.exchange(ctx, addr, cert, verify, request{Version: c.Version, CA: m.ownKeys().CA})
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

// askSome asks the members whose turn it is.
func (m *Member) askSome(c algo.Configuration, turn int) []reply {
	others := m.others(c)
	replies := make([]reply, min(askMany, len(others)))
	var calls sync.WaitGroup
	for i := range replies {
		other := others[(turn+i)%len(others)]
		calls.Go(func() {
			if r, ok := m.ask(m.ctx, other.Addr, hasKey(other.Key)); ok {
				replies[i] = r
			}
		})
	}
	calls.Wait()
	return slices.DeleteFunc(replies, func(r reply) bool { return r.Version == 0 })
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

// learn takes what is new in the replies. It reports whether they show that this member was removed.
func (m *Member) learn(c algo.Configuration, replies []reply) (removed bool) {
	for _, r := range replies {
		if r.Configuration != nil {
			m.cluster.Load().Node.Learn(algo.Configuration(*r.Configuration))
		}
		if r.Authority != nil && r.Authority.fingerprint() == m.Configuration().CA {
			m.save(func(k *keys) {
				k.addAuthority(*r.Authority)
				k.CA = r.Authority.fingerprint()
			})
		}
		removed = removed || r.excludes(c)
	}
	return removed
}

// checkAddress warns if the cluster has recorded another address for this member. A peer that has
// moved was down when its new address was recorded, so it first gets time to hear of that.
func (m *Member) checkAddress() {
	k := m.ownKeys()
	recorded := func() string {
		own, _ := m.Configuration().Member(algo.PeerName(k.Name))
		return cmp.Or(own.Addr, k.Addr) // A removed member has none.
	}
	if recorded() != k.Addr && sleep(m.ctx, catchUpTime) && recorded() != k.Addr {
		m.logger.Warn("the other members look for this peer at another address: tell them with conch voters address", "addr", k.Addr, "recorded", recorded())
	}
}

// announce brings the address of the client port up to date in the configuration.
func (m *Member) announce() {
	k, cluster := m.ownKeys(), m.cluster.Load()
	own, _ := m.Configuration().Member(algo.PeerName(k.Name))
	if own.ClientAddr == k.ClientAddr || own.Name == "" {
		return
	}
	pauses := backoff.Backoff{Min: askEvery, Max: time.Minute}
	for pauses.Wait(m.ctx) && cluster.Node.Err() == nil {
		if now, _ := m.Configuration().Member(own.Name); now.ClientAddr == k.ClientAddr {
			return // The cluster has recorded the move while this peer was down.
		}
		_, err := cluster.Amend(m.ctx, records.Author{By: k.Name, Reason: "its client port has moved"}, func(c algo.Configuration) (algo.Configuration, error) {
			c.Members = slices.Clone(c.Members)
			if i := slices.IndexFunc(c.Members, func(o algo.Member) bool { return o.Key == own.Key }); i >= 0 {
				c.Members[i].ClientAddr = k.ClientAddr
			}
			return c, nil
		})
		if err == nil {
			return
		}
	}
}
