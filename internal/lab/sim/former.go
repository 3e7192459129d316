package sim

import (
	"slices"

	"github.com/conchlock/conch/algo"
)

// former is what remains of an incarnation that did not stop in good order. The programs
// that it served believe in their holds until the leases end, whatever became of its disk.
type former struct {
	peer   int
	behind algo.Duration // as in local: its holds end by the clock of its own machine
	holds  [maxLocks]held
	// witnesses has a bit for each peer that can tell that the cluster is not new, because
	// it has met this peer before, or because its own disk records a crash.
	witnesses uint32
	// alive is the process itself, if a new machine has taken its name while it still runs.
	// It is cut off from all peers. Explorers leave it out.
	alive *local
}

// held is a hold as its program sees it. The zero value is none.
type held struct {
	share    algo.Share
	number   algo.Token
	deadline algo.Instant
}

// held returns the hold of the caller at a place.
func (p *local) held(place int) held {
	if p.phase[place] != inside {
		return held{}
	}
	return held{p.share[place], p.number[place], p.deadline[place]}
}

// follow takes over the holds of a process. It leaves out those without a lease, since the
// runtime waits for their programs.
func (f *former) follow(p *local) {
	for l := range f.holds {
		if f.holds[l] = p.held(l); f.holds[l].deadline == algo.Never {
			f.holds[l] = held{}
		}
	}
}

// formerNow reads the clock of a former incarnation.
func (n *Network) formerNow(f *former) algo.Instant { return n.counted(f.peer, n.passed-f.behind) }

// retire keeps what remains of the present incarnation of peer i. The next one starts on
// another machine if wiped is set, and learns of a crash from its disk if crashed is set.
func (n *Network) retire(i int, wiped, crashed bool) {
	f := former{peer: i, behind: n.peers[i].behind}
	f.follow(n.peers[i])
	for j := range n.peers {
		if n.pair(j, i).first != 0 {
			f.witnesses |= 1 << j
		}
	}
	// A sole voter that lived on would be a second cluster.
	if soleVoter := n.votes(i) && len(n.voters()) == 1; wiped && n.memo == nil && !soleVoter {
		if older := n.strayOf(i); older != nil {
			older.alive = nil
		}
		f.alive = n.peers[i]
	}
	n.formers = append(n.formers, f)
	for k := range n.formers {
		if n.formers[k].witnesses &^= 1 << i; crashed {
			n.formers[k].witnesses |= 1 << i
		}
	}
	n.formers = slices.DeleteFunc(n.formers, n.bindsNobody)
}

// bindsNobody reports whether a former incarnation can be forgotten. One without witnesses
// can: no algorithm could tell its cluster from a new one, which starts at once unless it
// is open (docs/reference/failures.md, "Restarts").
func (n *Network) bindsNobody(f former) bool {
	if f.witnesses == 0 && !n.Open {
		return true
	}
	now := n.formerNow(&f)
	return f.alive == nil && !slices.ContainsFunc(f.holds[:], func(h held) bool { return now < h.deadline })
}

// strayOf returns the former incarnation of peer i that is still alive, or nil.
func (n *Network) strayOf(i int) *former {
	for k := range n.formers {
		if f := &n.formers[k]; f.peer == i && f.alive != nil {
			return f
		}
	}
	return nil
}

// refuseStray says why a Stray is not possible.
func (n *Network) refuseStray(s Step) string {
	f := n.strayOf(int(s.Peer))
	switch {
	case f == nil:
		return "no earlier process of it is alive: write wipe first"
	case f.alive.phase[s.Lock] == idle && !f.alive.mayAsk(n.locks, int(s.Lock), s.Share):
		return oneAtATime
	}
	return ""
}

// stray lets a caller of a process that was replaced take its next step: it asks, gives
// up or leaves. The process may let it in with a token that it still has. What the process
// sends is lost.
func (n *Network) stray(s Step) (Event, error) {
	f, r := n.strayOf(int(s.Peer)), &n.result
	call := s
	call.Op = [...]Op{idle: Request, waiting: Cancel, inside: Release}[f.alive.phase[s.Lock]]
	in := f.alive.call(n.locks, call)
	in.Now = n.formerNow(f)
	f.alive.step(in, 0, n.locks, nil, r)
	f.follow(f.alive)
	r.out = slices.DeleteFunc(r.out, func(o algo.Output) bool { return o.Kind == algo.Send })
	for _, o := range r.out {
		if o.Kind == algo.Enter && r.err == nil {
			r.err = n.enter(f.alive, slices.Index(n.locks, o.Lock), o, n.tokens[s.Lock])
		}
	}
	return Event{Step: s, Input: r.input, Outputs: r.out}, r.err
}
