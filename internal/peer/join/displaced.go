package join

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/audit"
	"github.com/conchlock/conch/internal/sys/backoff"
	"github.com/conchlock/conch/internal/sys/ownaddr"
)

// This file has what a running member does about its own address.
//
// A member is displaced if its peer has started at another address than the recorded one. It may be
// a copy, so it must not become part of a majority. It does not, because links need a dial from both
// sides, and the others dial only an address that is recorded, or for which an operator has vouched.

// ErrMoved is conch.ErrMoved.
var ErrMoved = errors.New("the address of this machine has changed, so its peer has to start again")

// displaced reports whether the peer runs at an address that no version has recorded since its start.
func (m *Member) displaced() bool { return m.unrecorded.Load() != nil }

// checkVersion is called before a version is stored. It refuses one in which a displaced member would
// need no link for a majority.
func (m *Member) checkVersion(c algo.Configuration) error {
	addr := m.unrecorded.Load()
	if addr == nil {
		return nil
	}
	before := m.Configuration()
	own, _ := c.Member(algo.PeerName(m.ownKeys().Name))
	if own.Addr != *addr && decidesAlone(c, own.Name) && !decidesAlone(before, own.Name) && m.places.vouchedFor(before, own.Name) == "" {
		return refuse("Advertise", "%s has become the only voter at %s, so this machine may be a copy of it: %s", own.Name, own.Addr, startAgain)
	}
	return nil
}

// noteAddress follows the address that the cluster records for this member.
func (m *Member) noteAddress(before, c algo.Configuration) {
	old, _ := before.Member(algo.PeerName(m.ownKeys().Name))
	own, _ := c.Member(old.Name)
	if had := m.host.had(m.ownKeys(), own.Addr); had != m.ownKeys().Had {
		m.save(func(k *keys) { k.Had = had })
	}
	if addr := m.unrecorded.Load(); addr != nil {
		if own.Addr == *addr {
			m.unrecorded.Store(nil)
		}
	} else if own.Key == old.Key && own.Addr != old.Addr {
		m.save(func(k *keys) { k.Addr, k.ClientAddr = own.Addr, own.ClientAddr })
	}
}

// mustRestart reports whether a new start would get the peer further, given the latest replies of members.
func (m *Member) mustRestart(replies []reply) bool {
	c, k := m.Configuration(), m.ownKeys()
	own, _ := c.Member(algo.PeerName(k.Name))
	if m.chosen || !m.host.misses(k.Addr, k.Listen, k.Had) {
		m.lost.Store(nil)
	} else {
		m.lost.CompareAndSwap(nil, new(time.Now()))
	}
	displaced := m.displaced() && own.Addr != k.Addr
	switch lost := m.lost.Load(); {
	case !displaced && lost == nil || m.current():
		return false
	case displaced && slices.ContainsFunc(replies, func(r reply) bool { return r.Admits }):
		return true
	case displaced && !m.chosen && !m.host.lacks(own.Addr): // The recorded address is back.
		return true
	case lost == nil || len(replies) == 0 || time.Since(*lost) < max(addressWait, time.Duration(c.TTL)):
		return false
	}
	// The machine has another address that works, and its leases have ended. The next start need not wait again.
	_, port, _ := net.SplitHostPort(k.Addr)
	m.save(func(k *keys) { k.Addr = net.JoinHostPort(ownaddr.Fixed(replies[0].local), port) })
	return true
}

// announce brings the member's addresses up to date in the configuration. That needs a majority,
// which a displaced member has only if an operator has vouched for it.
func (m *Member) announce() {
	by := audit.Author{By: m.ownKeys().Name, Reason: "its address has changed"}
	cluster, pauses := m.cluster.Load(), backoff.Backoff{Min: askEvery, Max: askLongest}
	for m.unannounced() && pauses.Wait(m.ctx) && cluster.Node.Err() == nil {
		// The loop sees whether it has worked.
		_, _ = cluster.Amend(m.ctx, by, func(c algo.Configuration) (algo.Configuration, error) { return m.withAddrs(c), nil })
	}
}

// unannounced reports whether the configuration lacks an address with which the peer has started.
func (m *Member) unannounced() bool {
	k := m.ownKeys()
	own, listed := m.Configuration().Member(algo.PeerName(k.Name))
	return listed && (own.ClientAddr != k.ClientAddr || m.displaced() && own.Addr != k.Addr)
}

// Place implements voters.Mover.
func (m *Member) Place(c algo.Configuration) algo.Configuration {
	if !m.displaced() {
		return c
	}
	return m.withAddrs(c)
}

// withAddrs returns a configuration that has the addresses with which the peer has started.
func (m *Member) withAddrs(c algo.Configuration) algo.Configuration {
	k := m.ownKeys()
	c.Members = slices.Clone(c.Members)
	if i := slices.IndexFunc(c.Members, func(o algo.Member) bool { return o.Key == k.Key.fingerprint() }); i >= 0 {
		if c.Members[i].ClientAddr = k.ClientAddr; m.displaced() {
			c.Members[i].Addr = k.Addr
		}
	}
	return c
}

// callAbsent lets a voter with a majority call the members that have no link with it, a few at a time.
// Such a member may know only addresses that are out of date, and then asks the caller for its version.
func (m *Member) callAbsent() {
	for turn := 0; backoff.Sleep(m.ctx, askLongest); turn += askMany {
		s := m.cluster.Load().Survey()
		if own, _ := s.Member(s.Self); !own.Votes || !m.current() {
			continue
		}
		absent := slices.DeleteFunc(m.others(s.Configuration), func(o algo.Member) bool { return s.Peers[o.Name].Up })
		m.askAll(m.ctx, inTurn(absent, turn))
	}
}

// inTurn returns up to askMany members, beginning at a turn.
func inTurn(members []algo.Member, turn int) []algo.Member {
	some := make([]algo.Member, min(askMany, len(members)))
	for i := range some {
		some[i] = members[(turn+i)%len(members)]
	}
	return some
}

// askAll asks members at the same time. The reply of one that does not answer is zero.
func (m *Member) askAll(ctx context.Context, members []algo.Member) []reply {
	replies := make([]reply, len(members))
	var calls sync.WaitGroup
	for i, other := range members {
		calls.Go(func() {
			r, ok := m.ask(ctx, other.Addr, hasKey(other.Key))
			if ok {
				replies[i] = r
				m.learnCA(r) // A silent member must not delay this.
			}
			if recorded, _ := m.Configuration().Member(other.Name); recorded.Addr == other.Addr {
				m.places.noteAnswer(other.Name, ok)
			}
		})
	}
	calls.Wait()
	return replies
}
