package join

import (
	"bytes"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/access/invite"
	"github.com/conchlock/conch/internal/sys/backoff"
)

// This file has the ways in which a member finds that it is none any more.

const (
	// lingerTime is how long a member that was removed still runs, so that its last replies get out,
	// and its clients finish their short holds.
	lingerTime = time.Second
	// handOverTime is how long Leave waits for the voters to store the change.
	handOverTime = time.Minute
)

// handOver waits until a majority of the voters has stored a version that lacks this member, and reports
// false if ctx or the peer ends first. Until then this member may be the only one that knows the version,
// and the voters may be too few to decide on it again. They fetch the version from here.
func (m *Member) handOver(ctx context.Context, c algo.Configuration) bool {
	for warned := false; ctx.Err() == nil && m.cluster.Load().Node.Err() == nil; warned = true {
		unaware, stored := m.storedByVoters(ctx, c)
		if stored {
			return true
		}
		if !warned && ctx.Err() == nil {
			m.logger.Warn("this peer is no member any more, and keeps running until a majority of the voters knows that", "unaware", unaware)
		}
		if m.abandoned() {
			return true
		}
	}
	return false
}

// storedByVoters reports whether a majority of the voters confirms a version, and which of them do not.
func (m *Member) storedByVoters(ctx context.Context, c algo.Configuration) (unaware []string, stored bool) {
	voters := slices.DeleteFunc(slices.Clone(c.Members), func(o algo.Member) bool { return !o.Votes })
	unaware = m.unaware(ctx, voters, c.Version, false)
	return unaware, 2*len(unaware) < len(voters)
}

// abandoned reports whether Abandon was called for the member's directory.
func (m *Member) abandoned() bool {
	// A member asks every few seconds, and parsing the private keys costs far more than this search.
	if data, _ := m.host.Disk.ReadKeys(); !bytes.Contains(data, []byte(Removed)) {
		return false
	}
	k, err := readKeys(m.host.Disk)
	return err == nil && k.State == Removed
}

// Retired returns a channel that is closed when the member knows that it was removed. Its peer ends about
// a second later, with the holds that it still has.
func (m *Member) Retired() <-chan struct{} { return m.retired }

// retire stops the peer of a member that was removed.
func (m *Member) retire() {
	close(m.retired)

	// If the name is still listed, the member has missed its removal, or another machine has the name now.
	_, named := m.Configuration().Member(algo.PeerName(m.ownKeys().Name))
	lockedOut := named && m.leaving.Load() == 0 && !m.abandoned()
	m.save(func(k *keys) { k.State, k.LockedOut = Removed, lockedOut })
	for m.leaving.Load() > 0 && backoff.Sleep(m.ctx, lingerTime/10) {
	}
	if backoff.Sleep(m.ctx, lingerTime) {
		m.cluster.Load().Node.Fail(errRemoved(m.ownKeys().Name))
	}
}

// NoteRemoval asks the cluster whether the member of a disk was removed while its peer was stopped, and
// if so, records that. It asks the members that the disk knows, and those that the invitation names.
// Without an answer, nothing changes.
func NoteRemoval(ctx context.Context, host Host, o Options, invitation invite.Invitation) error {
	e, err := load(host, o)
	if err != nil || e.keys.State != Joined || e.keys.movedIn(e.config) { // The next start finishes a move.
		return err
	}
	m, err := e.member(nil)
	if err != nil {
		return err
	}
	defer m.Close()
	if !e.keys.listedIn(e.config) { // It has stopped between storing its removal and handing that over.
		if _, stored := m.storedByVoters(ctx, e.config); stored {
			return m.update(func(k *keys) { k.State = Removed })
		}
	}
	ctx, removed := context.WithCancel(ctx)
	defer removed()
	var calls sync.WaitGroup
	var once sync.Once
	ask := func(addr string, verify verifier) {
		calls.Go(func() {
			if r, ok := m.ask(ctx, addr, verify); ok && r.excludes(e.config) {
				once.Do(func() { err = m.update((*keys).lockOut) })
				removed()
			}
		})
	}
	for _, other := range m.others(e.config) {
		ask(other.Addr, hasKey(other.Key))
	}
	if invitation.CA == e.config.CA {
		for _, addr := range invitation.Addrs {
			ask(addr, issuedBy(invitation.CA))
		}
	}
	calls.Wait()
	return err
}

// excludes reports whether the reply shows that a member with a configuration was removed. A key that
// was taken off the list is never listed again.
func (r reply) excludes(c algo.Configuration) bool { return !r.Listed && r.Version > c.Version }
