package state

import (
	"errors"

	"github.com/conchlock/conch/algo"
)

// stub is an algo.Stub as it is written.
type stub struct {
	Lock               string           `json:"lock"`
	Time               algo.Time        `json:"time"` // This and the next two are the term.
	Peer               algo.PeerName    `json:"peer"`
	Incarnation        algo.Incarnation `json:"incarnation"`
	Number             algo.Token       `json:"number"`
	Take               uint32           `json:"take,omitempty"`
	Of                 uint32           `json:"of,omitempty"`
	Key                uint64           `json:"key"`
	Move               uint64           `json:"move"`
	Carrier            algo.PeerName    `json:"carrier"`
	CarrierIncarnation algo.Incarnation `json:"carrier_incarnation"`
	Void               bool             `json:"void,omitempty"`
	Revoked            bool             `json:"revoked,omitempty"`
	Until              algo.Instant     `json:"until"`
}

func newStub(lock string, s algo.Stub) stub {
	return stub{
		lock, s.Term.Time, s.Term.Peer, s.Term.Incarnation, s.Number, s.Share.Take, s.Share.Of, s.Key, s.Move,
		s.Carrier, s.Incarnation, s.Void, s.Revoked, s.Until,
	}
}

// addStubs adds each stub to the promise of its lock.
func addStubs(promises []algo.Promise, kept []stub) ([]algo.Promise, error) {
	places := make(map[string]int, len(promises))
	for i, p := range promises {
		places[p.Lock] = i
	}
	for _, s := range kept {
		if err := errors.Join(algo.CheckLock(s.Lock), s.Peer.Check(), s.Carrier.Check()); err != nil {
			return nil, err
		}
		if _, known := places[s.Lock]; !known {
			places[s.Lock] = len(promises)
			promises = append(promises, algo.Promise{Lock: s.Lock})
		}
		p, term := &promises[places[s.Lock]], algo.Stamp{Time: s.Time, Peer: s.Peer, Incarnation: s.Incarnation}
		p.Stubs = append(p.Stubs, algo.Stub{
			Ticket:  algo.Ticket{Term: term, Number: s.Number, Share: algo.Share{Take: s.Take, Of: s.Of}, Key: s.Key, Move: s.Move},
			Carrier: s.Carrier, Incarnation: s.CarrierIncarnation, Void: s.Void, Revoked: s.Revoked, Until: s.Until,
		})
	}
	return promises, nil
}
