package voters

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/view"
)

// This file notices when the addresses that were handed out have ceased to be those of members.

// recordedAddrs is how many addresses of a secret the configuration records.
const recordedAddrs = 3

// Advice returns the fields Addrs and Named for a secret with some addresses. Via has those of them
// that the operator has given.
func Advice(addrs, via []string) (recorded string, named bool) {
	return strings.Join(addrs[:min(len(addrs), recordedAddrs)], ","), slices.ContainsFunc(via, func(addr string) bool {
		host, _, _ := net.SplitHostPort(addr)
		_, notIP := netip.ParseAddr(host)
		return notIP != nil
	})
}

// Staleness says how many of a secret's recorded addresses lead to members that are not dead.
type Staleness struct {
	Leading   int // 0 or 1
	Available int // how many such addresses the cluster has
}

// Stale returns the reusable invitations and credentials that depend on one member, or on none. It
// leaves out those with a DNS name from the operator, and those whose addresses are unknown.
func (s *Survey) Stale() map[algo.Key]Staleness {
	if s.Local() {
		return nil
	}
	forPeers, forClients := make(map[string]bool), make(map[string]bool)
	for _, m := range s.Members {
		if !s.Dead(m.Name) {
			forPeers[m.Addr], forClients[m.ClientAddr] = true, true
		}
	}
	delete(forClients, "")
	stale := make(map[algo.Key]Staleness)
	judge := func(key algo.Key, addrs string, named bool, living map[string]bool) {
		leading := slices.DeleteFunc(strings.Split(addrs, ","), func(addr string) bool { return !living[addr] })
		if addrs != "" && !named && len(leading) < 2 {
			stale[key] = Staleness{len(leading), len(living)}
		}
	}
	for _, i := range s.Invitations {
		judge(i.Key, i.Addrs, i.Named, forPeers)
	}
	for _, client := range s.Clients {
		judge(client.Key, client.Addrs, client.Named, forClients)
	}
	return stale
}

// String says what is wrong with the secret, and what to do.
func (s Staleness) String() string {
	problem, fix := "may no longer work, because none of its first addresses is a member's", "Replace it"
	if s.Leading > 0 {
		problem = "may fail while one machine is down, because only one of its first addresses is a member's"
	}
	if s.Leading >= s.Available {
		fix = "Replace it when more machines have joined"
	}
	return fmt.Sprintf("%s. %s, or make one with a DNS name: conch invite --via NAME", problem, fix)
}

// staleWarnings reports the secrets that a new one would improve on, and that this peer's own list of
// members may be out of date.
func (s *Survey) staleWarnings() (warnings []view.Problem) {
	if !s.PinsKeys() {
		return nil
	}
	n := 0
	for _, stale := range s.Stale() {
		if stale.Leading < stale.Available {
			n++
		}
	}
	switch {
	case n == 1:
		warnings = append(warnings, problem(view.ProblemStaleSecrets, "", "an invitation or credential names too few of the present members: see conch invite --list"))
	case n > 1:
		warnings = append(warnings, problem(view.ProblemStaleSecrets, "", "%d invitations or credentials name too few of the present members: see conch invite --list", n))
	}
	if _, moved := s.Moved.To[s.Self]; !moved && len(s.connected()) == 0 && s.survives(s.Configuration) < 0 {
		warnings = append(warnings, problem(view.ProblemNotReady, s.Self, "%s", s.adviseAlone()))
	}
	return warnings
}

// stalled reports whether a voter accepts connections without answering. Such a voter is not lost.
func (s *Survey) stalled() bool {
	return slices.ContainsFunc(s.Voters(), func(name algo.PeerName) bool { return s.Peers[name].Stalls })
}

const stallAdvice = "A voter accepts connections, but does not answer: check whether its peer is frozen, and the MTU of the network"

// incompatible reports whether one of the members runs a release that shares no protocol with this peer's.
// Such a member is not lost, and a recovery could split the cluster.
func (s *Survey) incompatible(members []algo.Member) bool {
	return slices.ContainsFunc(members, func(m algo.Member) bool { return s.Peers[m.Name].Incompatible })
}

const upgradeAdvice = "upgrade one release at a time, or stop all peers and upgrade them together"

// adviseAlone is for a peer that reaches no member, and needs some for a majority.
func (s *Survey) adviseAlone() string {
	if s.stalled() {
		return fmt.Sprintf("%s reaches no other member. %s", s.Self, stallAdvice)
	}

	if s.incompatible(s.missing(s.Configuration)) {
		return fmt.Sprintf("%s reaches no voter, because their releases are too far apart: %s", s.Self, upgradeAdvice)
	}

	const rejoin = "get an invitation from a present member, stop this peer, and run conch join here"
	if !s.votes() { // Every new member is in this state for a moment.
		return fmt.Sprintf("%s is trying to connect to %s. If that keeps failing because the cluster has other voters by now, %s. "+
			"If most voters were reverted to snapshots or are lost for good, see conch voters recover --help",
			s.Self, algo.JoinNames(s.Voters()), rejoin)
	}

	keep := fmt.Sprintf("%s reaches no other voter, and may have the last copy of the records: keep its state directory, and bring the others back. "+
		"If they are lost for good, see conch voters recover --help", s.Self)
	if s.WasConnected {
		return keep
	}
	return fmt.Sprintf("%s. But if the cluster has replaced these voters while %s was away, %s", keep, s.Self, rejoin)
}
