package sim

import (
	"fmt"
	"slices"

	"github.com/conchlock/conch/algo"
)

// local is one peer, apart from its links.
type local struct {
	name        algo.PeerName
	process     algo.Process
	clock       algo.Clock
	born        algo.Time // where this incarnation's clock started
	incarnation algo.Incarnation
	stopped     bool // It has stopped in good order, and is about to be replaced.
	phase       [maxLocks]phase
	share       [maxLocks]algo.Share   // of a request or hold
	after       [maxLocks]uint8        // of a caller that waits: how many of this peer go before it; their request is its own
	number      [maxLocks]algo.Token   // of a hold
	deadline    [maxLocks]algo.Instant // of a hold, by this peer's clock
	floor       algo.Token             // on its disk
	least       algo.Token             // This incarnation enters only with higher numbers.
	disk                               // with memos
	directory                          // in a managed network
	asks        [maxLocks]question     // about a memo, while inside
	behind      algo.Duration          // by how much its clock is behind, since it runs on another machine
	carries     []carry                // explorers have none
	shown       algo.Instant           // what its clock read before time last passed
	id          uint32                 // names this state of the peer, if there is a memo
	twin        algo.Process           // another process in the same state, if there is a memo
}

// phase is where a peer stands with a lock.
type phase uint8

const (
	idle phase = iota
	waiting
	inside
)

// packet is a message on its way.
type packet struct {
	lock    string
	sender  algo.Incarnation
	time    algo.Time // the sender's clock
	message algo.Message
	id      uint32        // names the packet, if there is a memo
	due     algo.Duration // when it arrives, in a timed run; 0: not decided yet
	blank   bool          // its sender was blank; explorers do not know it
}

// result is what an input did to a peer.
type result struct {
	next    *local
	input   algo.Input
	out     []algo.Output
	packets []*packet // of those outputs that are sends, in order
	stop    *stop     // if the peer has stopped
	err     error
}

// start starts the incarnation that follows old's; the first if old has none.
// Its clock goes on where that of the last one ended: the runtime keeps a
// ceiling of it on disk. Where peers forget it, only the floor is kept.
func (n *Network) start(i int, old *local, wiped bool, last *stop) *local {
	p := &local{
		name:        n.names[i],
		clock:       old.clock,
		incarnation: old.incarnation + 1,
		floor:       n.startFloor(old, wiped, last),
		behind:      old.behind,
	}
	p.disk = old.restarted(wiped && (n.Memos || n.Wall) && (old.incarnation > 0 || n.Blank))
	p.doubts = p.blank && slices.Contains(n.Doubters, p.name) && (old.incarnation == 0 || old.doubts && !wiped)
	if n.Forget && old.incarnation > 0 {
		p.clock = algo.Clock{}
	}
	if wiped && old.incarnation > 0 {
		p.behind = min(n.passed, p.behind+n.TTL/4) // another machine: its clock reads less
	}
	p.born = p.clock.Now()
	s := algo.Setup{
		Self:        p.name,
		Incarnation: p.incarnation,
		Others:      n.others(i),
		Voters:      n.voters(),
		Open:        n.Open,
		TTL:         n.TTL,
		Linger:      n.Linger,
		Drift:       n.Drift,
		Now:         n.counted(i, n.passed-p.behind),
		Floor:       p.floor,
		Crashed:     !wiped,
		Memos:       p.memos(n.locks),
		Blank:       p.blank,
		Damaged:     p.damaged,
		CatchUp:     n.Removes && old.incarnation > 0,
		Doubts:      p.doubts,
	}
	if last != nil && last.all {
		s.Crashed, s.Kept, s.Promises = last.outlived, true, last.promises
	}
	n.reopen(i, p, old, wiped, &s)
	p.process = n.New(s)
	return p
}

// others lists whom a peer knows beforehand: all others or, if they come and go,
// those that vote.
func (n *Network) others(i int) []algo.PeerName {
	return slices.DeleteFunc(slices.Clone(n.names), func(name algo.PeerName) bool {
		return name == n.names[i] || n.Open && !slices.Contains(n.Voters, name)
	})
}

// startFloor returns the floor with which the incarnation after old starts.
func (n *Network) startFloor(old *local, wiped bool, last *stop) algo.Token {
	switch {
	case old.incarnation == 0:
		return 0
	case wiped:
		return n.wallClock()
	case !n.Wall:
		return old.floor
	}
	floor := old.floor
	if last != nil {
		floor = last.floor
	}
	// The runtime waits until the wall clock has reached the floor. Here that clock jumps.
	if wall := n.wallClock(); wall < floor {
		n.spent += floor - wall
	}
	return floor
}

// wallClock returns the floor of an empty disk. Without Config.Wall it is far above every
// number that was used, since each start of a peer makes it grow.
func (n *Network) wallClock() algo.Token {
	if n.Wall {
		return algo.Token(n.passed/1000) + n.spent
	}
	starts := algo.Token(1)
	for _, p := range n.peers {
		starts += algo.Token(p.incarnation)
	}
	return starts << 36
}

// call returns the input for a Request, Cancel or Release of a caller.
func (p *local) call(locks []string, s Step) algo.Input {
	in := algo.Input{Kind: algo.Release, Lock: locks[s.Lock]}
	switch {
	case s.Op == Request && len(locks) > 1 && p.waiting(locks, int(s.Lock)) > 0:
		in.Kind, in.Share, in.Others = algo.Join, s.Share, uint32(s.joiners())
	case s.Op == Request:
		in.Kind, in.Share, in.Others = algo.Acquire, s.Share, others(in.Lock)
	case s.Op == Cancel && p.after[s.Lock] > 0:
		in.Kind = algo.Disband
	case s.Op == Cancel:
		in.Kind = algo.Cancel
	}
	return in
}

// step gives the peer an input that was sent at a time, or 0 for its own
// events, and checks what can be checked without the others. A twin, if there
// is one, is another process in the same state. The result is valid until r is
// used again.
func (p *local) step(in algo.Input, sent algo.Time, locks []string, twin algo.Process, r *result) {
	in.Time = p.clock.Receive(sent) // for its own events, a tick
	lock := slices.Index(locks, in.Lock)
	if in.Ticket == nil {
		p.expect(&in, locks, lock)
	}
	*r = result{next: p, input: in, out: r.out[:0], packets: r.packets[:0]}
	defer func() {
		if bad := recover(); bad != nil {
			r.err = fmt.Errorf("%s panics: %v", p.name, bad)
		}
	}()
	told := in
	told.Lock = lockOf(locks, in.Lock)
	r.out = p.process.Step(told, r.out)
	if twin != nil {
		if r.err = checkTwin(twin, p.process, told, r.out); r.err != nil {
			return
		}
	}
	if p.stopped {
		// If there is a memo, another process with the same encoding will stand for this one, and
		// may have another time. So the promises are part of the result, and not of the peer.
		r.stop = p.saved()
	}
	p.followCarried(told, lock, r.out)
	for k := range r.out {
		if r.out[k].Ticket != nil {
			continue
		}
		if o := &r.out[k]; len(locks) > 1 && ofCaller(o.Kind) {
			if at := p.placeOf(locks, *o); at >= 0 {
				o.Lock = locks[at]
			}
		}
		o := r.out[k]
		switch o.Kind {
		case algo.Send:
			r.packets = append(r.packets, &packet{lock: o.Lock, sender: p.incarnation, time: in.Time, message: o.Message, blank: p.blank})
		case algo.Floor:
			p.floor = max(p.floor, o.Token)
		case algo.Enter, algo.Extend, algo.Lost, algo.Differs:
			r.err = p.hold(slices.Index(locks, o.Lock), o, in)
		case algo.Store:
			p.keep(o)
		case algo.Written, algo.Refused, algo.Shown, algo.Unsure:
			r.err = p.hear(slices.Index(locks, o.Lock), o)
		}
		if r.err != nil {
			return
		}
	}
	if len(locks) > 1 {
		p.disbandAll(locks)
	}
	if r.err = p.process.Check(); r.err == nil {
		r.err = p.checkWaits(locks)
	}
}

// expect takes note of an input that is about no carried hold, and names the hold in it.
func (p *local) expect(in *algo.Input, locks []string, lock int) {
	switch in.Kind {
	case algo.Acquire:
		p.phase[lock], p.share[lock] = waiting, in.Share
	case algo.Join:
		for l := lock; l <= lock+int(in.Others); l++ {
			p.after[l] = p.waiting(locks, l)
			p.phase[l], p.share[l] = waiting, in.Share
		}
	case algo.Disband:
		p.leave(lock)
		p.disband(locks, lock)
	case algo.Cancel, algo.Release:
		in.Token = p.tokenOf(lock)
		p.leave(lock)
	case algo.Downgrade:
		p.share[lock] = in.Share
	case algo.Read:
		in.Token = p.tokenOf(lock)
		p.asks[lock].reads = true
	case algo.Write:
		p.asks[lock].writes = idOf(in.Memo) + 1
	case algo.Raise:
		p.least = max(p.least, in.Token)
	case algo.Stored:
		p.sync(lock)
	case algo.Stop:
		p.stopped = true
	}
}

// tokenOf returns the token that names a hold to the process: none if it has the whole lock.
func (p *local) tokenOf(lock int) algo.Token {
	if p.share[lock].Whole() {
		return 0
	}
	return p.number[lock]
}

// leave forgets a request or hold.
func (p *local) leave(lock int) {
	p.phase[lock], p.share[lock], p.number[lock], p.deadline[lock], p.asks[lock] = idle, algo.Share{}, 0, 0, question{}
	p.after[lock] = 0
}

// hold takes note of what happens to a hold.
func (p *local) hold(lock int, o algo.Output, in algo.Input) error {
	switch {
	case lock < 0:
		return fmt.Errorf("%s is told of %q", p.name, o.Lock)
	case o.Kind == algo.Lost:
		if p.phase[lock] == inside && (o.Token == p.number[lock] || in.Kind != algo.Release) {
			p.leave(lock)
		} else if in.Kind != algo.Release {
			return fmt.Errorf("%s loses what it has not", p.name)
		}
		return nil
	case o.Kind == algo.Differs:
		if p.phase[lock] != waiting || p.share[lock].Agrees(o.Share) {
			return fmt.Errorf("%s is told that others take the lock for one of %d parts, and does not mind", p.name, o.Share.Of)
		}
		p.leave(lock)
		return nil
	case o.Kind == algo.Enter && p.phase[lock] != waiting:
		return fmt.Errorf("%s enters without a request", p.name)
	case o.Kind == algo.Enter && p.least > 0 && o.Token <= p.least:
		return fmt.Errorf("%s enters with %d, and was to use only numbers above %d", p.name, o.Token, p.least)
	case o.Kind == algo.Extend && p.phase[lock] != inside:
		return fmt.Errorf("%s may stay where it is not", p.name)
	case o.Deadline <= in.Now || o.Deadline < p.deadline[lock]:
		return fmt.Errorf("%s may stay inside until %d, at %d, and before until %d", p.name, o.Deadline, in.Now, p.deadline[lock])
	}
	p.phase[lock], p.deadline[lock], p.after[lock] = inside, o.Deadline, 0
	if o.Kind == algo.Enter {
		p.number[lock] = o.Token
	}
	return nil
}

// waitsFor says for whom a caller waits.
func (p *local) waitsFor(locks []string, place int) []algo.PeerName {
	if p.phase[place] != waiting {
		for l := range places(locks, place) {
			if p.phase[l] == waiting {
				return nil // it is that one's request
			}
		}
	}
	return p.process.WaitsFor(lockOf(locks, locks[place]))
}

// checkWaits checks that a peer that waits says for whom, and that one that
// does not says nothing.
func (p *local) checkWaits(locks []string) error {
	for l := range locks {
		waits := p.waitsFor(locks, l)
		switch at := p.phase[l]; {
		case at != waiting && len(waits) > 0:
			return fmt.Errorf("%s says that it waits for %s, and has no open request", p.name, join(waits))
		case at == waiting && len(waits) == 0 && p.process.Wake() == algo.Never:
			return fmt.Errorf("%s waits, and does not say for whom", p.name)
		case !slices.IsSorted(waits) || slices.Contains(waits, p.name):
			return fmt.Errorf("%s says that it waits for %s", p.name, join(waits))
		}
	}
	return nil
}
