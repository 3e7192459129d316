package live

import (
	"cmp"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/view"
)

// Peer is a peer, its health, and how it sees its links.
type Peer struct {
	Name      string    `json:"name"`
	Voter     bool      `json:"voter"`
	Spare     bool      `json:"spare,omitempty"`
	Site      string    `json:"site,omitempty"`
	Release   string    `json:"release,omitempty"`
	Algorithm string    `json:"algorithm"`
	Links     []Link    `json:"links"`
	Addr      string    `json:"addr"`
	Since     time.Time `json:"since,omitzero"` // when it started

	Health  view.Health `json:"health"`
	Summary string      `json:"summary"` // as in conch status
}

// Link is how a peer sees its link to another one.
type Link struct {
	Name    string    `json:"name"`
	Voter   bool      `json:"voter"`
	Spare   bool      `json:"spare,omitempty"`
	Site    string    `json:"site,omitempty"`
	Release string    `json:"release,omitempty"`
	Dead    bool      `json:"dead,omitempty"`
	Up      bool      `json:"up"`
	Reason  string    `json:"reason,omitempty"` // why it is down
	Addr    string    `json:"addr"`
	Since   time.Time `json:"since,omitzero"` // when Up last changed
	// Unlinked means that the two peers need no link, so Up says nothing about the other one.
	Unlinked bool `json:"unlinked,omitempty"`
}

func peerOf(s conch.Status) *Peer {
	p := &Peer{
		Name: s.Name, Voter: s.Voter, Algorithm: s.Algorithm, Links: []Link{}, Addr: s.Addr, Since: s.Since,
		Health: s.Health, Summary: s.Summary(), Spare: s.Spare, Site: s.Site, Release: s.Release,
	}
	for _, o := range s.Peers {
		p.Links = append(p.Links, linkOf(o, false))
	}
	for _, o := range s.Unlinked {
		p.Links = append(p.Links, linkOf(o, true))
	}
	return p
}

func linkOf(p conch.PeerStatus, unlinked bool) Link {
	return Link{
		Name: p.Name, Voter: p.Voter, Spare: p.Spare, Site: p.Site, Dead: p.Dead, Release: p.Release,
		Up: p.Up, Reason: cmp.Or(p.Suspected, p.Reason), Addr: p.Addr, Since: p.Since, Unlinked: unlinked,
	}
}
