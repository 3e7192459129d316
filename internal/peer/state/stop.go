package state

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/bbolt"

	"github.com/conchlock/conch/algo"
)

// stop is what is kept of a stop in good order.
//
// Its format only grows: version 2 added Shares, and version 3 Stubs and Incarnation. If programs
// have outlived the peer, it is kept under keyOutlived. Earlier versions find no stop then, and
// start as after a crash. They leave that record in place, so it names its incarnation.
type stop struct {
	Boot     string       `json:"boot"` // which clock the instants are of
	Now      algo.Instant `json:"now"`
	Promises []promise    `json:"promises"`
	Shares   []shares     `json:"shares,omitempty"`
	Stubs    []stub       `json:"stubs,omitempty"`

	Incarnation algo.Incarnation `json:"incarnation,omitempty"`
}

// promise is an algo.Promise as it is written.
type promise struct {
	Lock        string           `json:"lock"`
	Time        algo.Time        `json:"time"` // this and the next two are the term
	Peer        algo.PeerName    `json:"peer"`
	Incarnation algo.Incarnation `json:"incarnation"`
	Ballot      uint64           `json:"ballot"`
	Ceiling     algo.Token       `json:"ceiling"`
	Expiry      algo.Instant     `json:"expiry"`
}

// shares is what an algo.Promise says of holders that share a lock. It is apart, so that
// versions that do not know such locks can read the rest.
type shares struct {
	Lock    string       `json:"lock"`
	Sharers []sharer     `json:"sharers"`
	Denied  []algo.Token `json:"denied,omitempty"`
	Asked   algo.Token   `json:"asked,omitempty"`
}

type sharer struct {
	Number      algo.Token       `json:"number"`
	Peer        algo.PeerName    `json:"peer"`
	Incarnation algo.Incarnation `json:"incarnation"`
	Take        uint32           `json:"take"`
	Of          uint32           `json:"of"`
	Until       algo.Instant     `json:"until"`
}

// Keep implements node.Memory.
func (s *State) Keep(promises []algo.Promise, now algo.Instant, outlived bool) error {
	if s.file == nil {
		return nil
	}
	s.stop = nil
	kept := stop{Boot: s.boot, Now: now}
	for _, p := range promises {
		if !p.Term.IsZero() {
			kept.Promises = append(kept.Promises, promise{
				p.Lock, p.Term.Time, p.Term.Peer, p.Term.Incarnation, p.Ballot, p.Ceiling, p.Expiry,
			})
		}
		for _, t := range p.Stubs {
			kept.Stubs = append(kept.Stubs, newStub(p.Lock, t))
		}
		if len(p.Sharers) > 0 || len(p.Denied) > 0 {
			s := shares{Lock: p.Lock, Denied: p.Denied, Asked: p.Asked}
			for _, o := range p.Sharers {
				s.Sharers = append(s.Sharers, sharer{o.Number, o.Peer, o.Incarnation, o.Share.Take, o.Share.Of, o.Until})
			}
			kept.Shares = append(kept.Shares, s)
		}
	}
	return s.write(kept, outlived)
}

// write leaves a stop for the next incarnation.
func (s *State) write(kept stop, outlived bool) error {
	key := keyStop
	if outlived {
		key, kept.Incarnation = keyOutlived, s.incarnation
	}
	text, err := json.Marshal(kept)
	if err != nil {
		return err
	}
	return s.file.update(func(tx *bbolt.Tx) error { return tx.Bucket(bucket).Put(key, text) })
}

// take takes what the last incarnation has kept, if it stopped in good order, and
// removes it. It is of use only in the same boot: another one's clock says
// nothing about the instants in it, nor does one that reads less than it did.
func (s *State) take(b *bbolt.Bucket, at Moment) error {
	text := b.Get(keyStop)
	if s.crashed = text == nil; s.crashed {
		text = b.Get(keyOutlived)
	}
	if text == nil {
		return nil
	}
	var kept stop
	err := json.Unmarshal(text, &kept)
	if err != nil {
		return fmt.Errorf("%s is damaged (%w); %s", keyStop, err, mend)
	}
	if s.crashed && kept.Incarnation != s.incarnation-1 {
		return b.Delete(keyOutlived) // An earlier version has run since, and has crashed.
	}
	s.stop = &kept
	var promises []algo.Promise
	for _, p := range kept.Promises {
		if err := errors.Join(algo.CheckLock(p.Lock), p.Peer.Check()); err != nil {
			return fmt.Errorf("%s is damaged (%w); %s", keyStop, err, mend)
		}
		if p.Time > algo.MaxTime || p.Ceiling > algo.Token(algo.MaxTime) || p.Ballot > uint64(algo.MaxTime) {
			return fmt.Errorf("%s is damaged (a number for lock %q is over the largest); %s", keyStop, p.Lock, mend)
		}
		promises = append(promises, algo.Promise{
			Lock:   p.Lock,
			Term:   algo.Stamp{Time: p.Time, Peer: p.Peer, Incarnation: p.Incarnation},
			Ballot: p.Ballot, Ceiling: p.Ceiling, Expiry: p.Expiry,
		})
	}
	if promises, err = addShares(promises, kept.Shares); err == nil {
		promises, err = addStubs(promises, kept.Stubs)
	}
	if err != nil {
		return fmt.Errorf("%s is damaged (%w); %s", keyStop, err, mend)
	}
	if at.Boot != "" && kept.Boot == at.Boot && kept.Now <= at.Now {
		s.kept, s.promises = true, promises
	}
	return errors.Join(b.Delete(keyStop), b.Delete(keyOutlived))
}

// addShares adds what was kept of shared locks to the promises, whose locks are sorted like
// those.
func addShares(promises []algo.Promise, kept []shares) ([]algo.Promise, error) {
	for _, s := range kept {
		if err := algo.CheckLock(s.Lock); err != nil {
			return nil, err
		}
		i := slices.IndexFunc(promises, func(p algo.Promise) bool { return p.Lock == s.Lock })
		if i < 0 {
			i = len(promises)
			promises = append(promises, algo.Promise{Lock: s.Lock})
		}
		p := &promises[i]
		p.Denied, p.Asked = s.Denied, s.Asked
		for _, o := range s.Sharers {
			share := algo.Share{Take: o.Take, Of: o.Of}
			if err := o.Peer.Check(); err != nil {
				return nil, err
			}
			if share.Whole() || o.Number > algo.Token(algo.MaxTime) {
				return nil, fmt.Errorf("token %d of lock %q shares nothing", o.Number, s.Lock)
			}
			p.Sharers = append(p.Sharers, algo.Sharer{Number: o.Number, Peer: o.Peer, Incarnation: o.Incarnation, Share: share, Until: o.Until})
		}
	}
	return promises, nil
}
