package conch

import (
	"context"
	"slices"
	"time"

	"github.com/conchlock/conch/internal/node"
	"github.com/conchlock/conch/internal/words"
	"github.com/conchlock/conch/view"
)

// PeersChanged returns a channel that is closed as soon as the information about peers
// in Status changes, which includes its Health.
func (p *Peer) PeersChanged() <-chan struct{} { return p.node.PeersChanged() }

// Status is what a peer knows at one moment.
type Status struct {
	Name        string        `json:"name"`
	Listen      string        `json:"listen"`           // the address it listens on
	Addr        string        `json:"addr"`             // the address at which the others reach it
	Gossip      string        `json:"gossip,omitempty"` // the address that it uses for discovery, if peers find each other
	Voter       bool          `json:"voter"`            // its vote counts in quorums
	Cluster     string        `json:"cluster"`
	Algorithm   string        `json:"algorithm"`
	TTL         time.Duration `json:"ttl"`         // as in Config, in nanoseconds
	Incarnation uint64        `json:"incarnation"` // larger at each of its starts
	Since       time.Time     `json:"since"`       // when it started
	Peers       []PeerStatus  `json:"peers"`       // the others, sorted by name, except for those in Unlinked
	Locks       []LockStatus  `json:"locks"`       // those held or waited for at this peer, sorted by name
	// Site and Spare are as in PeerStatus.
	Site  string `json:"site,omitempty"`
	Spare bool   `json:"spare,omitempty"`
	// Health says whether the peer is ready, and how many more failures the cluster survives.
	Health view.Health `json:"health"`
	// Abstains is how much longer this peer grants no votes, in nanoseconds. After a
	// start that did not follow a Close, the peer may have forgotten which votes it had
	// granted, so it waits until they have expired.
	Abstains time.Duration `json:"abstains"`
	// CertificateEnds is until when this peer's certificate is valid. It is zero without
	// TLS.
	CertificateEnds time.Time `json:"certificate_ends,omitzero"`
	// Store describes the notes and runs that this peer keeps. It is zero if it has no vote,
	// and with the classic algorithms.
	Store view.Store `json:"store,omitzero"`
	// Managed is as in Config.
	Managed bool `json:"managed,omitempty"`
	// ClusterID is random, and tells clusters apart whatever their voters are. It is 0 until the
	// configuration has changed.
	ClusterID uint64 `json:"cluster_id,omitempty"`
	// Unlinked lists, at a peer without a vote, the other peers without a vote to which it
	// has no link now, sorted by name. Such peers have one only while they contend for a
	// lock. A voter knows whether they are up.
	Unlinked []PeerStatus `json:"unlinked,omitempty"`
}

// Summary describes the cluster in one line, as in "3 voters, encrypted, survives 1 failure".
func (s Status) Summary() string {
	h := s.Health
	if len(h.Voters) == 0 || h.Local {
		return h.Summary()
	}
	voting := slices.DeleteFunc(slices.Clone(h.Voters), func(v view.Voter) bool { return !v.Votes })
	encryption := "encrypted"
	if s.CertificateEnds.IsZero() {
		encryption = "not encrypted"
	} else if slices.ContainsFunc(s.Peers, func(p PeerStatus) bool { return p.Up && p.CertificateEnds.IsZero() }) {
		encryption = "partly encrypted"
	}
	return words.Cluster(len(h.Voters), len(voting), h.Survives, encryption) + words.Sites(h.Survives, h.Sites, h.CriticalSites)
}

// PeerStatus is what a peer knows about another peer.
type PeerStatus struct {
	Name        string    `json:"name"`
	Addr        string    `json:"addr"`        // the address used to reach it; empty if not known yet
	Voter       bool      `json:"voter"`       // its vote counts in quorums
	Incarnation uint64    `json:"incarnation"` // larger at each of its starts; 0 before the first contact
	Up          bool      `json:"up"`          // messages can be exchanged both ways
	Since       time.Time `json:"since"`       // when Up last changed
	Reason      string    `json:"reason"`      // why it is down
	// Site is the last one that the peer has named; see Config.Site.
	Site string `json:"site,omitempty"`
	// Spare means that the peer has no vote, but gets one if the cluster needs it.
	Spare bool `json:"spare,omitempty"`
	// Dead means that no voter has reached the peer for the cluster's replace-after, or for ten minutes
	// if that is off.
	Dead bool `json:"dead,omitempty"`
	// RoundTrip is the most recently measured round-trip time, or 0 if it has not been
	// measured.
	RoundTrip time.Duration `json:"round_trip"`
	// Suspected is why discovery considers the peer dead or gone. It is empty if
	// discovery does not, or if there is none. It is only a hint: Up is what counts.
	Suspected string `json:"suspected,omitempty"`
	// CertificateEnds is until when the certificate is valid that the peer has shown. It is
	// zero if the connection to it is not encrypted.
	CertificateEnds time.Time `json:"certificate_ends,omitzero"`
}

// LockStatus is what a peer knows about a lock that is held or waited for at this peer. If
// several callers at this peer share the lock, each of them has a LockStatus.
type LockStatus struct {
	Name     string    `json:"name"`
	Held     bool      `json:"held"`              // by a caller at this peer
	Token    Token     `json:"token"`             // if held
	Label    string    `json:"label,omitempty"`   // if held: see WithLabel
	Since    time.Time `json:"since"`             // when it was acquired or, if it is not held, requested
	Deadline time.Time `json:"deadline,omitzero"` // if held: see Hold.Deadline
	Waiters  int       `json:"waiters"`
	WaitsFor []string  `json:"waits_for"` // peers that still have to answer, and peers that are down
}

// Status returns what this peer knows now. It does not contact other peers.
func (p *Peer) Status() Status { return p.status(p.node.Status()) }

// WatchPeers calls tell with the Status of the peer, without its locks, and again
// whenever the information about peers in it changes. It returns as Watch does.
func (p *Peer) WatchPeers(ctx context.Context, tell func(Status) error) error {
	for p.Err() == nil {
		changed := p.PeersChanged()
		if err := tell(p.status(p.node.Standing())); err != nil {
			return err
		}
		select {
		case <-changed:
		case <-p.Done():
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return p.Err()
}

// status adds the peer's configuration and connections to the status of its node.
func (p *Peer) status(now node.Status) Status {
	voters, _ := p.node.Voters()
	s := Status{Name: p.Name(), Listen: p.listen, Addr: p.advertise, Voter: slices.Contains(voters, p.name), Cluster: p.identity.Cluster, Algorithm: p.identity.Algorithm, TTL: time.Duration(p.node.TTL()), Incarnation: uint64(p.incarnation), Since: p.since}
	if p.search != nil {
		s.Gossip = p.search.Addr()
	}
	survey := p.voters.Survey()
	s.Managed, s.ClusterID, s.Health = p.managed, p.node.ClusterID(), survey.Health()
	s.Site, s.Spare = survey.Peers[p.name].Site, survey.Spare(p.name)
	s.Abstains, s.CertificateEnds, s.Store = now.Abstains, p.links.OwnCertificateEnds(), now.Store
	for _, o := range now.Peers {
		list := &s.Peers
		if o.Unlinked() {
			list = &s.Unlinked
		}
		*list = append(*list, PeerStatus{
			Name: string(o.Name), Addr: p.links.Route(o.Name).Addr, Voter: slices.Contains(voters, o.Name), Incarnation: uint64(o.Incarnation),
			Up: o.Up, Since: o.Since, Reason: o.Reason, RoundTrip: p.links.RoundTrip(o.Name), Suspected: o.Suspected,
			CertificateEnds: p.links.CertificateEnds(o.Name), Site: survey.Peers[o.Name].Site, Spare: survey.Spare(o.Name), Dead: survey.Dead(o.Name),
		})
	}
	for i := range now.Locks {
		s.Locks = append(s.Locks, lockStatuses(&now.Locks[i], now.At)...)
	}
	return s
}

// lockStatuses returns an entry for each holder of a lock, or a single entry if it has
// none. The first entry describes the waiters.
func lockStatuses(l *node.LockState, at time.Time) []LockStatus {
	holds := l.Sharers
	if l.Hold != nil {
		holds = []node.HoldState{*l.Hold}
	}
	var list []LockStatus
	for _, h := range holds {
		s := LockStatus{Name: l.Name, Held: true, Token: Token(h.Token), Label: h.Label, Since: h.Since}
		if h.Lease > 0 {
			s.Deadline = at.Add(h.Lease)
		}
		list = append(list, s)
	}
	if list == nil {
		list = []LockStatus{{Name: l.Name, Since: l.Requested}}
	}
	list[0].Waiters = len(l.Waiters) + l.More
	for _, peer := range l.WaitsFor {
		list[0].WaitsFor = append(list[0].WaitsFor, string(peer))
	}
	return list
}
