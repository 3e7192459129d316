package sim

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"

	"github.com/conchlock/conch/algo"
)

// Several callers of one peer can share a lock. Each has a place in Config.Locks: if one of
// them is called x, then x+ and x++ are further callers of the lock x.

// lockOf returns the lock in which a caller has a place.
func lockOf(locks []string, caller string) string {
	if lock := strings.TrimRight(caller, "+"); lock != caller && slices.Contains(locks, lock) {
		return lock
	}
	return caller
}

// places yields the places in the same lock as one, itself among them.
func places(locks []string, place int) iter.Seq[int] {
	return func(yield func(int) bool) {
		lock := lockOf(locks, locks[place])
		for l := range locks {
			if lockOf(locks, locks[l]) == lock && !yield(l) {
				return
			}
		}
	}
}

// lockAt returns the index of the lock in which a caller has a place.
func (n *Network) lockAt(place int) int {
	return slices.Index(n.locks, lockOf(n.locks, n.locks[place]))
}

// placeOf returns the place of the caller that an output is about, or that of the lock.
func (p *local) placeOf(locks []string, o algo.Output) int {
	first := slices.Index(locks, o.Lock)
	if first < 0 {
		return first
	}
	asks, found := o.Kind == algo.Enter || o.Kind == algo.Differs, first
	for l := range places(locks, first) {
		switch {
		case !asks && p.phase[l] == inside && (o.Token == 0 || o.Token == p.number[l]):
			return l
		case asks && p.phase[l] == waiting && (p.phase[found] != waiting || p.after[l] < p.after[found]):
			found = l
		}
	}
	return found
}

// ofCaller says that an output is about a caller, not about all of the lock.
func ofCaller(k algo.OutputKind) bool {
	switch k {
	case algo.Enter, algo.Extend, algo.Lost, algo.Written, algo.Refused, algo.Shown, algo.Unsure, algo.Differs:
		return true
	}
	return false
}

const oneAtATime = "its peer asks for one caller at a time"

// mayAsk reports whether the idle caller at a place can ask for a share now. A peer asks for
// one caller at a time, except that callers which share the lock wait together.
func (p *local) mayAsk(locks []string, place int, share algo.Share) bool {
	if len(locks) == 1 {
		return true
	}
	for l := range places(locks, place) {
		if p.phase[l] != idle && p.share[l].Whole() || p.phase[l] == waiting && share.Whole() {
			return false
		}
	}
	return true
}

// waiting counts the callers that wait for the lock of a place.
func (p *local) waiting(locks []string, place int) (count uint8) {
	for l := range places(locks, place) {
		if p.phase[l] == waiting {
			count++
		}
	}
	return count
}

// disband sends those away that wait with another caller's request. They may ask again.
func (p *local) disband(locks []string, place int) {
	for l := range places(locks, place) {
		if p.phase[l] == waiting && p.after[l] > 0 {
			p.leave(l)
		}
	}
}

// disbandAll does so where that request has ended.
func (p *local) disbandAll(locks []string) {
	for place := range locks {
		if p.opener(locks, place) < 0 {
			p.disband(locks, place)
		}
	}
}

// enter checks an entry: there is room beside all whose leases still run by their own
// clocks, and beside programs that have outlived their peers. The token passes judgeToken,
// and a resource refuses nobody who is inside.
func (n *Network) enter(p *local, place int, o algo.Output, above algo.Token) error {
	if err := n.judgeToken(p, place, o.Token, above); err != nil {
		return cmp.Or(n.secondHolder(p, place), err) // That is the graver fault, and mostly the cause.
	}
	for l := range places(n.locks, place) {
		n.lowest[l] = max(n.lowest[l], o.Lowest)
	}
	own := p.share[place]
	var taken uint64
	for _, h := range n.holders(make([]holder, 0, 8), place) {
		clash := h.number != o.Token && (own.Whole() || h.share.Whole() || h.share.Of != own.Of)
		switch {
		case clash && h.outlives:
			return fmt.Errorf("%s enters while a program believes that it is inside, which %s served before it died", p.name, h.peer)
		case h.number < n.lowest[place]:
			return fmt.Errorf("%s enters, and from now on resources refuse token %d of %s, which is inside", p.name, h.number, h.peer)
		case clash:
			return fmt.Errorf("%s enters while %s is inside", p.name, h.peer)
		}
		taken += uint64(h.share.Take)
	}
	if !own.Whole() && taken > uint64(own.Of) {
		return fmt.Errorf("%s enters while there is no room: %d of %d parts are taken", p.name, taken, own.Of)
	}
	return nil
}

// secondHolder returns an error if a caller enters while somebody else excludes it. Unlike enter, it
// does not tell holders apart by their tokens.
func (n *Network) secondHolder(p *local, place int) error {
	for _, h := range n.holders(nil, place) {
		if h.peer != p.name && !h.outlives && (h.share.Whole() || p.share[place].Whole()) {
			return fmt.Errorf("%s enters while %s is inside", p.name, h.peer)
		}
	}
	return nil
}

// holder is a program that believes that it is inside.
type holder struct {
	held
	peer     algo.PeerName
	outlives bool // a former incarnation has let it in
}

// holders appends the holders of the lock of a place.
func (n *Network) holders(dst []holder, place int) []holder {
	for l := range places(n.locks, place) {
		for _, f := range n.formers {
			if h := f.holds[l]; n.formerNow(&f) < h.deadline {
				dst = append(dst, holder{h, n.names[f.peer], true})
			}
		}
		for i, p := range n.peers {
			if h := p.held(l); n.now(i) < h.deadline {
				dst = append(dst, holder{h, p.name, false})
			}
		}
	}
	for _, p := range n.programs {
		if p.lock == n.lockAt(place) && n.believes(p) {
			name := algo.PeerName(fmt.Sprintf("program %d", p.ticket.Key))
			dst = append(dst, holder{held: held{share: p.ticket.Share, number: p.ticket.Number}, peer: name})
		}
	}
	return dst
}

// shares lists what callers may ask for besides the whole lock.
func (n *Network) shares() (list []algo.Share) {
	for take := uint32(1); take < n.Parts && take < 3; take++ {
		list = append(list, algo.Share{Take: take, Of: n.Parts})
	}
	return list
}

// formatShare writes a share as a scenario does, with a blank before it.
func formatShare(s algo.Share) string {
	if s == (algo.Share{}) {
		return ""
	}
	return " " + s.String()
}

// parseShare reads a share if the last word is one, and returns the other words.
func parseShare(args []string) (algo.Share, []string, error) {
	if len(args) == 0 || !strings.Contains(args[len(args)-1], "/") {
		return algo.Share{}, args, nil
	}
	s, err := algo.ParseShare(args[len(args)-1])
	return s, args[:len(args)-1], err
}

// parseParts reads the value of Config.Parts.
func parseParts(word string) (uint32, error) {
	parts, err := strconv.ParseUint(word, 10, 32)
	if err != nil || parts < 2 {
		return 0, fmt.Errorf("parts: %q is not a number of parts: write 2 or more", word)
	}
	return uint32(parts), nil
}

// countEntry counts an entry for Config.Admitted, if its cause is an ADMIT.
func (n *Network) countEntry(cause algo.Message) {
	if n.Admitted != nil && cause != nil && cause.Kind() == "admit" {
		*n.Admitted++
	}
}
