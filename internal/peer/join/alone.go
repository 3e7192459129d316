package join

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/conchlock/conch/algo"
)

// This file has the start of a member whose disk says that it is the only voter. A copy of that disk would
// be a second cluster. The disk cannot show that this is harmless, because it may be a snapshot from before
// the other members joined. So only an operator can replace an address that the machine has lost.

// glanceTime is how long an ordinary start waits for the original. The recorded address may drop the
// call, as some NAT gateways do, and holds survive only a short restart.
const glanceTime = time.Second

// decidesAlone reports whether a member is a majority by itself.
func decidesAlone(c algo.Configuration, name algo.PeerName) bool {
	return slices.Equal(c.Voters(), []algo.PeerName{name})
}

// startAlone is round for the only voter.
func (m *mover) startAlone(ctx context.Context, own algo.Member) error {
	lost := m.hasLost(own.Addr) || m.isSetElsewhere(own)
	if m.unconfirmed && !lost { // The address was only late, so the interface that Advertise names was not ready.
		m.addr = own.Addr
	}
	m.unconfirmed = lost && !m.confirms(own)
	moves, limit := m.addr != own.Addr && !m.unconfirmed, glanceTime
	if moves {
		limit = askTime
	}
	err := m.askOriginal(ctx, own, limit)
	if err == nil && moves { // This may be a snapshot from before the original has made the same move.
		err = m.askOriginal(ctx, relocate(own, m.addr).member(), glanceTime)
	}
	switch {
	case err != nil:
		return err
	case m.unconfirmed:
		return m.awaitOperator(own)
	case moves:
		m.Logger.Warn("the cluster's only voter has a new address. If this machine is a copy of another, the two hand out the same locks", "addr", m.addr, "before", own.Addr)
	}
	return context.Cause(ctx)
}

// isSetElsewhere reports whether the settings have another host than before, and the machine cannot show
// that it has the recorded one. A template gives each copy its own host name or IP address.
func (m *mover) isSetElsewhere(own algo.Member) bool {
	if m.listenSetting() != m.keys.Listen && own.Addr == m.keys.Had && m.lacks(own.Addr) {
		return true
	}
	recorded := hostOf(own.Addr)
	return m.given && !strings.EqualFold(hostOf(m.addr), recorded) && (!isIP(recorded) || m.AdvertiseDetected && m.lacks(own.Addr))
}

// namesIP reports whether the operator has written an IP address into Advertise. Any other value also
// fits a copy that has inherited it.
func (m *mover) namesIP() bool {
	host := hostOf(m.addr)
	return m.given && !m.AdvertiseDetected && isIP(host) && !isWildcard(host)
}

// confirms reports whether Advertise is the operator's word that the member has moved.
func (m *mover) confirms(own algo.Member) bool {
	return m.namesIP() && hostOf(m.addr) != hostOf(own.Addr)
}

// askOriginal fails if another machine has the member's key at own.Addr. A copy that a
// recovery has made a separate cluster may run beside its original.
func (m *mover) askOriginal(ctx context.Context, own algo.Member, limit time.Duration) error {
	signer, _ := m.keys.authority(m.keys.CA)
	cert, err := m.keys.certify(signer)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	r, err := m.exchange(ctx, own.Addr, cert, hasKey(own.Key), request{Version: m.config.Version, CA: m.keys.CA})
	if err == nil && (r.Cluster == m.config.Cluster || !m.config.Recovered) {
		return errCopy(own)
	}
	return nil
}

// awaitOperator returns the obstacle of a member that has lost its address, and takes no other by itself.
func (m *mover) awaitOperator(own algo.Member) error {
	addr := m.addr
	if !m.AdvertiseDetected {
		var err error
		if addr, err = m.guessAddr(own); err != nil {
			addr = "NEW-IP-ADDRESS"
		}
	}
	confirm := m.dir().Advertise(addr)
	if m.namesIP() {
		confirm = fmt.Sprintf("change the setting advertise to %s, and restart the peer", addr)
	}
	genuine := fmt.Sprintf("it is %s itself and has moved for good", own.Name)
	if m.config.Recovered {
		genuine += ", or you have just run conch voters recover here"
	}
	problem := fmt.Sprintf("this machine does not have the address %s of %s", hostOf(own.Addr), own.Name)
	if !m.lacks(own.Addr) {
		problem = fmt.Sprintf("this machine advertises %s, but the address of %s is %s", hostOf(m.addr), own.Name, hostOf(own.Addr))
	}
	return obstacle(fmt.Sprintf("%s. If it is a copy or a snapshot, do not confirm a new address, "+
		"or a lock can have two holders: stop its peer, %s. If %s, confirm the new address: %s",
		problem, startAgain, genuine, confirm))
}
