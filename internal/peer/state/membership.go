package state

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"go.etcd.io/bbolt"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
)

// A managed directory is format version 4. It has a membership.Record, as JSON, and managedMark
// after the name of its peer. Earlier versions ignore keys that they do not know, and would vote in
// version 0 of the configuration. They refuse a directory with another name, and show that name.
var keyMembership = []byte("membership")

// keyFormer has the names of former members, separated by line ends. It may be missing.
var keyFormer = []byte("former")

// keyUnchecked is there from Found or Suspect until Checked, and has the number that Unchecked returns.
var keyUnchecked = []byte("unchecked")

const managedMark = " (managed, which needs a later version of Conch)"

// The directory of a cluster that pins keys is format version 6. Its record has the keys, which
// earlier versions would drop, so it has pinnedMark in place of managedMark.
const pinnedMark = " (joined by invitation, which needs a later version of Conch)"

// markBit in want_voters stands for algo.Policy.Marked. Earlier releases refuse such a number, while
// they would drop a new field and go on.
const markBit = 256

// ErrNoDirectory means that a record cannot be kept, because the peer has no directory.
var ErrNoDirectory = errors.New("the peer has no directory")

// record is a membership.Record as it is written.
type record struct {
	ID            algo.MemberID  `json:"id"`
	Configuration configuration  `json:"configuration"`
	Promised      ballot         `json:"promised,omitzero"`
	Accepted      ballot         `json:"accepted,omitzero"`
	Value         *configuration `json:"value,omitempty"`
}

type ballot struct {
	Time        algo.Time        `json:"round"`
	Peer        algo.PeerName    `json:"peer"`
	Incarnation algo.Incarnation `json:"incarnation"`
}

type configuration struct {
	Version   uint64        `json:"version"`
	Members   []member      `json:"members"`
	TTL       algo.Duration `json:"ttl"`
	Before    algo.Duration `json:"before"`
	Floor     algo.Token    `json:"floor"`
	Cluster   uint64        `json:"cluster"`
	Recovered bool          `json:"recovered,omitempty"`

	CA           algo.Key      `json:"ca,omitzero"`
	Invitations  []invitation  `json:"invitations,omitempty"`
	Clients      []client      `json:"clients,omitempty"`
	WantVoters   uint32        `json:"want_voters,omitempty"`
	ReplaceAfter algo.Duration `json:"replace_after,omitempty"`
}

type invitation struct {
	Key      algo.Key `json:"key"`
	Created  int64    `json:"created"`
	Expires  int64    `json:"expires"`
	Uses     uint32   `json:"uses"`
	Reusable bool     `json:"reusable,omitempty"`
	Addrs    string   `json:"addrs,omitempty"`
	Named    bool     `json:"named,omitempty"`
}

type client struct {
	Name    string   `json:"name"`
	Key     algo.Key `json:"key"`
	Created int64    `json:"created"`
	Addrs   string   `json:"addrs,omitempty"`
	Named   bool     `json:"named,omitempty"`
	Rights  string   `json:"rights,omitempty"`
}

type member struct {
	Name  algo.PeerName `json:"name"`
	Addr  string        `json:"addr,omitempty"`
	Votes bool          `json:"votes"`
	ID    algo.MemberID `json:"id"`

	Key        algo.Key `json:"key,omitzero"`
	ClientAddr string   `json:"client_addr,omitempty"`
	NoVote     bool     `json:"no_vote,omitempty"`
	Rejoined   bool     `json:"rejoined,omitempty"`
}

func newConfiguration(c algo.Configuration) configuration {
	w := configuration{c.Version, nil, c.TTL, c.Before, c.Floor, c.Cluster, c.Recovered, c.CA, nil, nil, c.WantVoters, c.ReplaceAfter}
	if c.Marked {
		w.WantVoters |= markBit
	}
	for _, m := range c.Members {
		w.Members = append(w.Members, member(m))
	}
	for _, i := range c.Invitations {
		w.Invitations = append(w.Invitations, invitation(i))
	}
	for _, cl := range c.Clients {
		w.Clients = append(w.Clients, client(cl))
	}
	return w
}

func (w configuration) read() algo.Configuration {
	c := algo.Configuration{Version: w.Version, TTL: w.TTL, Before: w.Before, Floor: w.Floor, Cluster: w.Cluster, Recovered: w.Recovered}
	for _, m := range w.Members {
		c.Members = append(c.Members, algo.Member(m))
	}
	c.Policy = algo.Policy{CA: w.CA, WantVoters: w.WantVoters &^ markBit, ReplaceAfter: w.ReplaceAfter, Marked: w.WantVoters&markBit != 0}
	for _, i := range w.Invitations {
		c.Invitations = append(c.Invitations, algo.Invitation(i))
	}
	for _, cl := range w.Clients {
		c.Clients = append(c.Clients, algo.Client(cl))
	}
	return c
}

// Membership returns the record that the last incarnation has kept, if the directory is managed.
func (s *State) Membership() (r membership.Record, managed bool) { return s.record, s.managed }

// KeepMembership syncs a record. The directory is managed from then on, for good.
func (s *State) KeepMembership(r membership.Record) error {
	if s.file == nil {
		return ErrNoDirectory
	}
	return s.file.update(func(tx *bbolt.Tx) error { return putRecord(tx.Bucket(bucket), r) })
}

// Unchecked reports whether Found or Suspect was called before this incarnation, and Checked has not
// been called since. A peer that knows an incarnation up to before has known another directory.
func (s *State) Unchecked() (before algo.Incarnation, unchecked bool) {
	return s.foundedAfter, s.unchecked
}

// Suspect sets the number that Unchecked returns to later incarnations. Found keeps it.
func (s *State) Suspect(before algo.Incarnation) error {
	return s.file.update(func(tx *bbolt.Tx) error { return put(tx.Bucket(bucket), keyUnchecked, uint64(before)) })
}

// Checked records that no other peer was found to know an earlier founder of this name.
func (s *State) Checked() error {
	return s.file.update(func(tx *bbolt.Tx) error { return tx.Bucket(bucket).Delete(keyUnchecked) })
}

// Former returns the names that KeepFormer has kept before this incarnation.
func (s *State) Former() []algo.PeerName { return s.former }

// KeepFormer syncs the names of former members.
func (s *State) KeepFormer(names []algo.PeerName) error {
	if s.file == nil {
		return ErrNoDirectory
	}
	return s.file.update(func(tx *bbolt.Tx) error { return putFormer(tx.Bucket(bucket), names) })
}

func putFormer(b *bbolt.Bucket, names []algo.PeerName) error {
	text := []byte{}
	for _, name := range names {
		text = fmt.Appendln(text, name)
	}
	return b.Put(keyFormer, text)
}

func readFormer(b *bbolt.Bucket) (names []algo.PeerName) {
	for name := range strings.FieldsSeq(string(b.Get(keyFormer))) {
		names = append(names, algo.PeerName(name))
	}
	return names
}

// Bind sets the Bound of the next incarnation. The caller vouches that no promise of this or an
// earlier incarnation binds for longer.
func (s *State) Bind(bound algo.Duration) error {
	if s.file == nil {
		return nil
	}
	return s.file.update(func(tx *bbolt.Tx) error { return put(tx.Bucket(bucket), keyBound, uint64(bound)) })
}

func putRecord(b *bbolt.Bucket, r membership.Record) error {
	w := record{ID: r.ID, Configuration: newConfiguration(r.Configuration), Promised: ballot(r.Promised), Accepted: ballot(r.Accepted)}
	if r.Value != nil {
		w.Value = new(newConfiguration(*r.Value))
	}
	text, err := json.Marshal(w)
	if err != nil {
		return err
	}
	name, _ := ownerOf(b)
	mark := managedMark
	if r.Configuration.PinsKeys() {
		mark = pinnedMark
	}
	return errors.Join(b.Put(keyName, []byte(string(name)+mark)), b.Put(keyMembership, text))
}

// readMembership reads the record of a managed directory.
func (s *State) readMembership(b *bbolt.Bucket) error {
	if _, s.managed = ownerOf(b); !s.managed {
		return nil
	}
	s.former = readFormer(b)
	if before, err := get(b, keyUnchecked); err == nil {
		s.foundedAfter, s.unchecked = algo.Incarnation(before), true
	}
	var w record
	err := json.Unmarshal(b.Get(keyMembership), &w)
	s.record = membership.Record{ID: w.ID, Configuration: w.Configuration.read(), Promised: algo.Stamp(w.Promised), Accepted: algo.Stamp(w.Accepted)}
	if w.Configuration.Version > 0 {
		err = errors.Join(err, membership.Check(s.record.Configuration))
	}
	if w.Value != nil {
		s.record.Value = new(w.Value.read())
		err = errors.Join(err, membership.Check(*s.record.Value))
	}
	if err != nil {
		return fmt.Errorf("%s is damaged (%w); remove the directory, start the peer, and run conch voters replace for it", keyMembership, err)
	}
	return nil
}
