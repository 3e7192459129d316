// Package relay is Conch's default algorithm: a quorum-leased token.
//
// A majority of voters lends a term of the lock to whoever wins their votes;
// inside a term there is one token, which goes straight from holder to next
// waiter, one message, while whoever has it keeps the lease alive. When it is
// lost, the lease ends and the next term begins, with higher numbers.
//
// docs/algorithms/relay.md is the specification; comments cite its rules by
// number. A lock (lock.go) gives each input to its parts, which have a type each:
//
//	queue      the requests that a peer knows (rule 17)
//	voter      lends terms (rules 1 to 7); its ledger has the sharers that it lets stay
//	candidate  asks for a term (rules 8 to 10)
//	owner      has the token (rules 11 to 16), and with it the room of the sharers and
//	           the register of the memo
//	hearsay    the requests that voters have passed on to a peer without a vote (rule 56)
//	stays      the peer's own holds that share the lock (rule 30)
//	carrier    renews the holds that have tickets; the voter keeps their stubs (rules 41 to 47)
//	tries      tells callers that do not want to wait whether the lock is taken (rule 53)
//
// Type quorum counts voters for all of them. A bundle renews the holds of many locks together
// (rules 58 to 60).
package relay

import (
	"maps"
	"slices"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay/internal/msg"
)

// floorStep is by how much the floor on disk is raised beyond need: a raise
// costs a sync, a restart costs what was left of it (section 6).
const floorStep = 15 * msg.Block

// Process is one peer's part in all its locks. It implements algo.Process.
//
// Invariants:
//
//	(1) no lock is kept that could be forgotten;
//	(2) the floor on disk is at least every ceiling that a live vote confirms;
//
// and for each lock
//
//	(3) inside only with the token, and only with a confirmed number;
//	(4) a request is open only outside, and is above the last that won, unless
//	    it is the one that won and has yet to enter;
//	(5) whoever is known to wait is a present incarnation's, and not served;
//	(6) whoever is inside with the whole lock is alone;
//	(7) a lock that is parked for its owner would ask just what that member does.
type Process struct {
	self        algo.PeerName
	incarnation algo.Incarnation
	open        bool                  // peers without a vote come and go
	names       []algo.PeerName       // all peers; elsewhere peers are indices into this. Empty where one has left
	places      map[algo.PeerName]int // where each is in names; never changed, but replaced
	me          int
	voters      quorum
	votes       bool          // this peer is a voter
	ttl, rests  algo.Duration // how long a token that nobody wants is kept
	drift       int64

	peers    []peer       // by index; the one at me is up
	abstains algo.Instant // no vote and no renewal before (rule 7)
	outlived algo.Instant // until when programs may rely on holds that this peer has let go (rule 47)
	dials    ration       // of new links to other guests
	stopped  bool
	floor    algo.Token // on disk, or about to be
	folded   algo.Token // base of all locks that were forgotten, in one
	doubted  algo.Token // likewise, the doubt of their stays
	unknown  algo.Token // an incarnation whose disk is lost may have lent numbers up to this
	least    algo.Token // later entries have higher numbers (rule 49)
	ballot   uint64     // counts votes, over all locks
	locks    map[string]*lock
	wakes    wakes
	memos    memos // on disk
	failing  bool  // The disk takes no more memos (rule 27).
	recovery
	erasures
	farewells
	bundler
	adoption
	copying

	// Of the present step.
	now  algo.Instant
	time algo.Time
	out  []algo.Output
}

// New returns the process of one incarnation.
func New(s algo.Setup) algo.Process {
	s = startFrom(s)
	p := &Process{
		self:        s.Self,
		incarnation: s.Incarnation,
		ttl:         s.TTL,
		rests:       min(s.Linger, s.TTL/3), // rule 14
		drift:       s.Drift,
		floor:       s.Floor,
		folded:      s.Floor, // section 6: nothing at or below it is offered again
		locks:       make(map[string]*lock),
		now:         s.Now,
		recovery:    recovery{blank: s.Blank, doubts: s.Doubts},
		erasures:    erasures{round: 1},
		bundler:     bundler{bundling: Bundling{Locks: 16, Members: MaxMembers}, sweeps: algo.Never},
	}
	for _, m := range s.Memos {
		p.memos.put(m.Lock, m.Memo)
	}
	p.open = s.Open
	p.names = votersFirst(append(slices.Clone(s.Others), s.Self), s.Voters)
	p.places = make(map[algo.PeerName]int, len(p.names))
	for i, name := range p.names {
		p.places[name] = i
	}
	p.me = p.index(s.Self)
	p.peers = make([]peer, len(p.names))
	p.peers[p.me] = peer{incarnation: s.Incarnation, up: true, stranger: !s.Crashed}
	for _, v := range s.Voters {
		p.voters = append(p.voters, p.index(v))
	}
	slices.Sort(p.voters)
	p.votes = p.voters.contains(p.me)
	p.resumeVersion(s)
	p.behind = s.CatchUp && p.votes && !p.blank
	p.damaged = s.Damaged && p.votes
	if !s.Kept {
		p.abstains = s.Now.Add(max(s.Bound, p.ttl+p.slack(p.ttl))) // rule 7
		if s.Blank {
			p.unknown = s.Floor + 1 + msg.Block // section 6
		}
	}
	if s.Crashed {
		p.outlived = s.Now.Add(max(s.Bound, p.ttl+p.slack(p.ttl)))
	}
	for _, promise := range s.Promises {
		l := p.lock(promise.Lock)
		l.voter.restore(promise)
		l.schedule()
	}
	p.begin() // at once, if alone
	return p
}

// slack is by how much two clocks can differ over d (section 2).
func (p *Process) slack(d algo.Duration) algo.Duration {
	return d/1_000_000*algo.Duration(2*p.drift) + d%1_000_000*algo.Duration(2*p.drift)/1_000_000
}

// Step implements algo.Process.
func (p *Process) Step(in algo.Input, out []algo.Output) []algo.Output {
	p.now, p.time, p.out = in.Now, in.Time, out
	switch in.Kind {
	case algo.Contact, algo.Up, algo.Down:
		p.link(in)
	case algo.Leave:
		p.leave(in)
	case algo.Tick:
		for len(p.wakes) > 0 && p.wakes[0].wake <= p.now {
			p.wakes[0].step(algo.Input{})
		}
		p.renewBundles()
	case algo.Stop:
		p.stop()
	case algo.Raise:
		p.raise(in.Token)
	case algo.Adopt:
		p.adopt(in.Configuration)
	case algo.Stored:
		p.failing = false
		p.stored(in)
	case algo.Unstored:
		p.failing = true
	case algo.Receive:
		from := p.index(in.From)
		if from >= 0 && from != p.me && p.peers[from].incarnation != 0 && (p.agrees(from) || crosses(in.Message)) {
			p.receive(from, in)
		}
	default:
		p.shared = p.shared || !in.Share.Whole()
		p.lock(in.Lock).step(in)
	}
	p.fetch()
	p.erase()
	out, p.out = p.out, nil
	return out
}

// receive handles a message of a known peer.
func (p *Process) receive(from int, in algo.Input) {
	switch m := in.Message.(type) {
	case msg.Newborn:
		p.peers[from].newborn = m.To
		p.begin()
	case msg.Adopted:
		p.receiveAdopted(from, m)
	case msg.Farewell:
		p.receiveFarewell(from, m)
	case msg.Fetch:
		p.receiveFetch(from, m)
	case msg.Memos:
		p.receiveMemos(from, m)
	case msg.Probe:
		p.receiveProbe(from, m)
	case msg.RenewAll:
		p.receiveRenewAll(from, m)
	case msg.RenewedAll:
		p.receiveRenewedAll(from, m)
	default:
		p.lock(in.Lock).step(in)
	}
}

// stop hands on or ends what this peer keeps. Its votes stay as they are: they
// are promises, and go to the next incarnation.
func (p *Process) stop() {
	p.stopped = true
	for _, l := range p.sorted() {
		l.step(algo.Input{Kind: algo.Stop})
	}
	p.sayFarewell()
}

// Promises implements algo.Keeper. While a peer abstains, it does not know what an
// earlier incarnation has promised, and whom that has served (rule 7). One without a
// vote abstains from nothing, but counts the time all the same.
func (p *Process) Promises() (list []algo.Promise, all bool) {
	if p.now < p.abstains {
		return nil, false
	}
	for _, l := range p.sorted() {
		if m := l.voter.promises(); !m.Term.IsZero() || len(m.Sharers)+len(m.Stubs) > 0 {
			list = append(list, m)
		}
	}
	return list, true
}

// Highest implements algo.Lender.
func (p *Process) Highest() algo.Token {
	highest := max(p.folded, p.unknown, p.least)
	for _, l := range p.locks {
		highest = max(highest, l.voter.base, l.voter.vote.ceiling)
	}
	return highest
}

// grants reports whether this peer votes now (rule 7).
func (p *Process) grants() bool { return p.votes && !p.stopped && p.now >= p.abstains }

// Wake implements algo.Process.
func (p *Process) Wake() algo.Instant {
	at := p.nextRound()
	if len(p.wakes) > 0 {
		at = min(at, p.wakes[0].wake)
	}
	if p.recovers() && p.votes && !p.asks && !p.stopped {
		at = min(at, p.abstains)
	}
	if p.mustCopy() {
		at = min(at, p.now)
	}
	if len(p.doomed) > 0 {
		at = min(at, p.doomed[0].due)
	}
	return at
}

// lock returns the lock of that name, made if need be.
func (p *Process) lock(name string) *lock {
	l := p.locks[name]
	if l == nil {
		l = &lock{scope: scope{name: name}, voter: voter{base: p.folded}, stays: stays{doubt: p.doubted}, place: -1}
		l.connect(p)
		l.candidate.won = algo.Stamp{Time: max(p.time, 1) - 1, Peer: p.self, Incarnation: p.incarnation} // section 6
		p.locks[name] = l
	}
	return l
}

// forget drops a lock and keeps what must not be forgotten (section 6).
func (p *Process) forget(l *lock) {
	p.folded = max(p.folded, l.voter.base)
	p.doubted = max(p.doubted, l.stays.doubt)
	p.wakes.remove(l)
	delete(p.locks, l.name)
}

// sorted lists the locks in use by name, so that a run can be repeated.
func (p *Process) sorted() []*lock {
	list := make([]*lock, 0, len(p.locks))
	for _, name := range slices.Sorted(maps.Keys(p.locks)) {
		list = append(list, p.locks[name])
	}
	return list
}

// promise makes sure that the floor on disk is at least a ceiling that is
// about to be confirmed (section 6).
func (p *Process) promise(ceiling algo.Token) {
	if ceiling > p.floor {
		p.floor = ceiling + floorStep
		p.out = append(p.out, algo.Output{Kind: algo.Floor, Token: p.floor})
	}
}

// raise makes the numbers of later entries higher than a given one (rule 49).
func (p *Process) raise(number algo.Token) {
	p.least = max(p.least, number)
	if p.votes {
		p.promise(p.least)
	}
}
