package membership_test

import (
	"errors"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
)

const ttl = membership.MinTTL

// world runs five machines with random delays, crashes in the middle of a step, disks that fail
// or are wiped, and operators who propose at random. It stands in for the algorithm, too: peers
// lend numbers, and settle some time after they have adopted a version.
type world struct {
	t      *testing.T
	rand   *rand.Rand
	now    algo.Instant
	faults bool
	peers  []*peer
	flight []packet // in any order, since the machine needs none

	chosen   []algo.Configuration // by version
	settled  map[seat]algo.Token  // what each had lent when it was first settled in a version
	refused  []algo.Configuration // only version and TTL, which is another in each proposal
	ttls     algo.Duration        // how many of those have been used
	lastID   algo.MemberID
	promises map[membership.Prepare]map[algo.PeerName]membership.Promise
}

type seat struct {
	name    algo.PeerName
	id      algo.MemberID
	version uint64
}

type peer struct {
	name        algo.PeerName
	managed     bool
	incarnation algo.Incarnation
	disk        membership.Record
	machine     *membership.Machine
	adopted     algo.Configuration
	isSettled   bool
	highest     algo.Token
	proposes    *membership.Change
}

type packet struct {
	from, to *peer
	message  membership.Message
}

// newWorld returns founders a, b and c, and new peers d and e. In some worlds c is not managed.
func newWorld(t *testing.T, seed uint64) *world {
	first := algo.Configuration{TTL: ttl}
	w := &world{t: t, rand: rand.New(rand.NewPCG(seed, 0)), faults: true, settled: make(map[seat]algo.Token)}
	w.promises = make(map[membership.Prepare]map[algo.PeerName]membership.Promise)
	for i, name := range []algo.PeerName{"a", "b", "c", "d", "e"} {
		first.Members = append(first.Members, algo.Member{Name: name, Votes: i < 3})
		w.peers = append(w.peers, &peer{name: name, managed: name != "c" || seed%4 != 0})
	}
	w.chosen = append(w.chosen, first)
	for i, p := range w.peers {
		if p.disk.Configuration = first; i >= 3 {
			w.wipe(p)
		}
		w.boot(p)
	}
	for _, p := range w.peers {
		w.link(p)
	}
	return w
}

func (w *world) wipe(p *peer) {
	w.lastID++
	p.disk, p.highest = membership.Record{ID: w.lastID, Configuration: w.chosen[0]}, 0
}

func (w *world) boot(p *peer) {
	p.incarnation++
	p.machine = membership.New(membership.Setup{Self: p.name, Incarnation: p.incarnation, Managed: p.managed, Record: p.disk})
	p.adopted, p.isSettled, p.proposes = p.disk.Configuration, false, nil
	w.flight = slices.DeleteFunc(w.flight, func(k packet) bool { return k.to == p })
}

func (w *world) link(p *peer) {
	faults := w.faults
	w.faults = false
	for _, o := range w.peers {
		if o != p {
			w.step(p, membership.Input{Kind: membership.Contact, From: o.name})
			w.step(o, membership.Input{Kind: membership.Contact, From: p.name})
		}
	}
	w.faults = faults
}

func (w *world) crash(p *peer) {
	w.boot(p)
	w.link(p)
}

func (w *world) sometimes(oneIn int) bool { return w.faults && w.rand.IntN(oneIn) == 0 }

func (w *world) step(p *peer, in membership.Input) {
	in.Now, in.Settled, in.Highest = w.now, p.isSettled, p.highest
	for _, o := range p.machine.Step(in) {
		if w.sometimes(400) {
			w.crash(p)
			return
		}
		switch o.Kind {
		case membership.Keep:
			if w.sometimes(30) { // The disk is full.
				if o.Record.Configuration.Version > p.adopted.Version {
					w.crash(p)
				}
				return
			}
			if w.choose(o.Record.Configuration); p.managed {
				p.disk = o.Record
			}
		case membership.Send:
			w.overhear(p, o.Message)
			w.flight = append(w.flight, packet{p, w.peers[o.To[0]-'a'], o.Message})
		case membership.Adopt:
			if o.Configuration.Version <= p.adopted.Version || p.managed && p.disk.Configuration.Version != o.Configuration.Version {
				w.t.Fatalf("%s adopts %#v after %#v, with %#v on disk", p.name, o.Configuration, p.adopted, p.disk.Configuration)
			}
			w.choose(o.Configuration)
			p.adopted, p.isSettled, p.highest = o.Configuration, false, max(p.highest, o.Configuration.Floor)
		case membership.Done:
			w.judge(p, o)
		}
	}
}

// overhear checks the invariants of Paxos, which fail long before two values are chosen.
func (w *world) overhear(p *peer, message membership.Message) {
	switch m := message.(type) {
	case membership.Promise:
		ballot := membership.Prepare{Version: m.Version, Ballot: m.Ballot}
		if w.promises[ballot] == nil {
			w.promises[ballot] = make(map[algo.PeerName]membership.Promise)
		}
		if _, again := w.promises[ballot][p.name]; !again {
			w.promises[ballot][p.name] = m
		}
		if p.disk.Promised != m.Ballot {
			w.t.Fatalf("%s promises %s, and has %s on disk", p.name, m.Ballot, p.disk.Promised)
		}
	case membership.Accepted:
		if p.disk.Accepted != m.Ballot {
			w.t.Fatalf("%s accepts in %s, and has %s on disk", p.name, m.Ballot, p.disk.Accepted)
		}
	case membership.Accept: // A majority has promised, and none of it has accepted another value later.
		promises, latest, free := w.promises[membership.Prepare{Version: m.Value.Version, Ballot: m.Ballot}], algo.Stamp{}, 0
		for _, o := range promises {
			if reflect.DeepEqual(o.Value, &m.Value) && o.Accepted.Compare(latest) > 0 {
				latest = o.Accepted
			}
		}
		for _, o := range promises {
			if o.Accepted.Compare(latest) <= 0 {
				free++
			}
		}
		if 2*free <= len(p.adopted.Voters()) {
			w.t.Fatalf("%s asks to accept %#v in %s, after the promises %+v", p.name, m.Value, m.Ballot, promises)
		}
	}
}

// choose checks a version that some peer takes for decided.
func (w *world) choose(c algo.Configuration) {
	if c.Version < uint64(len(w.chosen)) {
		if !reflect.DeepEqual(c, w.chosen[c.Version]) {
			w.t.Fatalf("two successors: %#v and %#v", w.chosen[c.Version], c)
		}
		return
	}
	base := w.chosen[c.Version-1]
	w.chosen = append(w.chosen, c)
	changed, below := 0, 0
	for i, m := range c.Members {
		old := base.Members[i]
		if old.Votes && !c.HasVote(old.Name, old.ID) {
			changed++
		}
		if m.Votes && !base.HasVote(m.Name, m.ID) {
			changed++
			if _, ok := w.settled[seat{m.Name, m.ID, base.Version}]; !ok {
				w.t.Fatalf("%s votes in %#v, and was not settled before", m.Name, c)
			}
		}
		if lent, ok := w.settled[seat{old.Name, old.ID, base.Version}]; old.Votes && ok && lent <= c.Floor && w.peers[i].managed {
			below++
		}
	}
	if changed > 1 || 2*below <= len(base.Voters()) || c.Before != base.TTL || c.Floor < base.Floor {
		w.t.Fatalf("%#v follows %#v: %d voters change, and %d were settled below the floor", c, base, changed, below)
	}
	if slices.ContainsFunc(w.refused, func(r algo.Configuration) bool { return r.Version == c.Version && r.TTL == c.TTL }) {
		w.t.Fatalf("%#v was refused", c)
	}
}

// judge checks what an operator is told.
func (w *world) judge(p *peer, o membership.Output) {
	change := p.proposes
	switch p.proposes = nil; {
	case o.Err == nil && (o.Configuration.TTL != change.TTL || o.Configuration.Version != change.Base+1):
		w.t.Fatalf("%s takes %#v for its own change", p.name, o.Configuration)
	case errors.Is(o.Err, membership.ErrRefused):
		if next := int(change.Base + 1); next < len(w.chosen) && w.chosen[next].TTL == change.TTL {
			w.t.Fatalf("%#v is refused: %v", w.chosen[next], o.Err)
		}
		w.refused = append(w.refused, algo.Configuration{Version: change.Base + 1, TTL: change.TTL})
	}
}

// propose gives votes to some members, or takes them away.
func (w *world) propose(p *peer, toggles int) {
	w.ttls++
	p.proposes = &membership.Change{Base: p.adopted.Version, Members: slices.Clone(p.adopted.Members), TTL: ttl + w.ttls}
	for range toggles {
		m := &p.proposes.Members[w.rand.IntN(len(w.peers))]
		m.Votes = !m.Votes
	}
	w.step(p, membership.Input{Kind: membership.Propose, Change: *p.proposes, Random: 1 + w.rand.Uint64N(1000)})
}

func (w *world) settle(p *peer) {
	at := seat{p.name, p.disk.ID, p.adopted.Version}
	if _, before := w.settled[at]; !before {
		w.settled[at] = p.highest
	}
	p.isSettled = true
	w.step(p, membership.Input{Kind: membership.Tick})
}

func (w *world) deliver() {
	if len(w.flight) == 0 {
		return
	}
	i := w.rand.IntN(len(w.flight))
	k := w.flight[i]
	if w.flight = slices.Delete(w.flight, i, i+1); !w.sometimes(10) {
		w.step(k.to, membership.Input{Kind: membership.Receive, From: k.from.name, Message: k.message})
	}
}

// act lets one random thing happen.
func (w *world) act(wipes bool) {
	switch p, n := w.peers[w.rand.IntN(len(w.peers))], w.rand.IntN(400); {
	case n < 320:
		w.deliver()
	case n < 335:
		w.now = w.now.Add(ttl / 8)
		w.step(p, membership.Input{Kind: membership.Tick})
	case n < 355:
		w.settle(p)
	case n < 370:
		p.highest += algo.Token(w.rand.IntN(100))
	case n < 390 && p.proposes == nil:
		w.propose(p, w.rand.IntN(3))
	case n < 390:
	case n < 394:
		w.step(p, membership.Input{Kind: membership.Cancel})
	case n < 399 || !wipes || !p.managed:
		w.crash(p)
	default:
		w.wipe(p)
		w.crash(p)
	}
}
