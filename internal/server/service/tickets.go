package service

import (
	"encoding/base64"
	"encoding/json"
	"strings"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/hold/locker"
)

// ticket is what a program gets to resume a hold, as JSON in base64 after ticketPrefix.
// Peers of later versions must be able to read it, so fields are only ever added.
//
// Nothing signs it. The voters vouch for the term, the token, the share and the key. The
// other fields only make for better errors and views, or go back to the same program. A holder that
// forges Step or Owner can only admit an owner beside itself.
type ticket struct {
	Cluster     string           `json:"cluster"`
	Lock        string           `json:"lock"`
	Time        algo.Time        `json:"time"` // This and the next two are the term.
	Peer        algo.PeerName    `json:"peer"`
	Incarnation algo.Incarnation `json:"incarnation"`
	Token       algo.Token       `json:"token"`
	Take        uint32           `json:"take,omitempty"`
	Of          uint32           `json:"of,omitempty"`
	Key         uint64           `json:"key"`
	Lowest      algo.Token       `json:"lowest"`
	Since       int64            `json:"since"` // The hold began then, in Unix milliseconds.
	Step        bool             `json:"step,omitempty"`
	Owner       string           `json:"owner,omitempty"` // of a step
}

const ticketPrefix = "conch-ticket-"

func newTicket(cluster, lock string, m locker.Move) ticket {
	return ticket{
		Cluster: cluster, Lock: lock, Time: m.Term.Time, Peer: m.Term.Peer, Incarnation: m.Term.Incarnation,
		Token: m.Number, Take: m.Share.Take, Of: m.Share.Of, Key: m.Key, Lowest: m.Lowest, Since: m.Since.UnixMilli(),
		Step: m.Step, Owner: m.Owner,
	}
}

func (t ticket) encode() string {
	text, _ := json.Marshal(t) // Strings and integers cannot fail.
	return ticketPrefix + base64.RawURLEncoding.EncodeToString(text)
}

// parseTicket reads a ticket for a lock of a cluster. Its errors never quote the text, which
// is a secret.
func parseTicket(text, cluster, lock string) (t ticket, err error) {
	encoded, ok := strings.CutPrefix(text, ticketPrefix)
	data, err := base64.RawURLEncoding.DecodeString(encoded)
	switch {
	case !ok || err != nil || json.Unmarshal(data, &t) != nil || !t.wellFormed():
		return t, invalid("ticket: it is damaged, or is not a ticket: send the text that Ticket returned, unchanged")
	case t.Cluster != cluster:
		return t, invalid("ticket: it is from cluster %.200q, but this peer belongs to %q: resume the hold at a peer of its own cluster", t.Cluster, cluster)
	case t.Lock != lock:
		return t, invalid("ticket: it is for lock %.200q, not for %q", t.Lock, lock)
	}
	return t, nil
}

// wellFormed reports whether other peers can decode the ticket. They would end their links
// with a peer that sent them any other.
func (t ticket) wellFormed() bool {
	return t.Peer.Check() == nil && t.Time <= algo.MaxTime && t.Token <= algo.Token(algo.MaxTime) &&
		t.Lowest <= t.Token && t.Take <= t.Of && (t.Take > 0 || t.Of == 0)
}

// move returns an attempt to resume the hold with the given share.
func (t ticket) move(number uint64, share algo.Share) *locker.Move {
	if share.Whole() {
		share = algo.Share{}
	}
	term := algo.Stamp{Time: t.Time, Peer: t.Peer, Incarnation: t.Incarnation}
	return &locker.Move{
		Ticket: algo.Ticket{Term: term, Number: t.Token, Share: share, Key: t.Key, Move: number},
		Lowest: t.Lowest,
		Step:   t.Step,
		Owner:  t.Owner,
		Since:  time.UnixMilli(min(max(t.Since, 0), time.Now().UnixMilli())),
	}
}
