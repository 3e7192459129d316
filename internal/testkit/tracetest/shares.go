package tracetest

import (
	"cmp"
	"slices"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/trace"
)

// shares says that a hold leaves room for a share, if there are parts for it.
func (s Stay) shares(share algo.Share) bool {
	return !s.Share.Whole() && !share.Whole() && s.Share.Of == share.Of
}

// fits says that two may be inside together, and use a resource.
func (s Stay) fits(other Stay) bool {
	return s.shares(other.Share) && s.Token >= other.Lowest && other.Token >= s.Lowest
}

// overfull is how long too many parts were taken from the beginning of a stay on.
func (l *Lived) overfull(s Stay) time.Duration {
	var there []Stay
	for _, x := range l.Stays {
		if x.Lock == s.Lock && x.shares(s.Share) && x.From <= s.From && x.To > s.From {
			there = append(there, x)
		}
	}
	slices.SortFunc(there, func(a, b Stay) int { return cmp.Compare(b.To, a.To) })
	taken := uint64(0)
	for _, x := range there {
		if taken += uint64(x.Share.Take); taken > uint64(s.Share.Of) {
			return x.To - s.From
		}
	}
	return 0
}

// drawShare draws how much of a lock a caller wants.
func (v *village) drawShare(l int) algo.Share {
	if !v.Shares || v.chance.IntN(5) == 0 {
		return algo.Share{}
	}
	s := algo.Share{Take: 1 + uint32(v.chance.IntN(4)/3), Of: []uint32{3, algo.Many}[l%2]}
	if v.chance.IntN(12) == 0 {
		s.Of = 4
	}
	return s
}

// room says whether there is room for a share.
func (v *village) room(l int, share algo.Share) bool {
	taken := uint64(share.Take)
	for _, h := range v.all {
		if h.Lock != lockName(l) || v.free(h) {
			continue
		}
		if !h.shares(share) {
			return false
		}
		taken += uint64(h.Share.Take)
	}
	return share.Whole() || taken <= uint64(share.Of)
}

// lowest returns the lowest token of those that may be inside together with a new one.
func (v *village) lowest(l int, share algo.Share, token algo.Token) algo.Token {
	if share.Whole() || v.Faulty == Refuse && v.chance.IntN(3) == 0 {
		return token
	}
	lowest := token
	for _, h := range v.all {
		if h.Lock == lockName(l) && !v.free(h) {
			lowest = min(lowest, h.Token)
		}
	}
	return lowest
}

// stays says that a peer goes on with a hold, and does not ask for one more beside it.
func (v *village) stays(p *dweller, l int) bool {
	stays := p.stays[l]
	return len(stays) > 0 && (stays[0].Share.Whole() || v.chance.IntN(2) == 0)
}

func (v *village) oneOf(stays []*holding) *holding {
	if len(stays) == 1 {
		return stays[0]
	}
	return stays[v.chance.IntN(len(stays))]
}

// downgrade lets others in beside a hold of the whole lock.
func (v *village) downgrade(p *dweller, l int, h *holding) {
	h.over, h.To = true, v.now
	rest := &holding{Stay: h.Stay, deadline: h.deadline}
	rest.From, rest.Share, rest.Rest = v.now, algo.Share{Take: 1, Of: 3}, true
	v.all = append(v.all, rest)
	p.stays[l] = []*holding{rest}
	v.record(p, trace.Event{Kind: trace.Extend, Lock: h.Lock, Token: h.Token, Share: rest.Share, Lease: v.lease(p, rest)})
}

// maybeJoin lets another caller of the peer in beside one that has just entered, in the same step: it
// has waited with that one's request, and says only now that it has asked.
func (v *village) maybeJoin(i, l int) {
	p := v.peers[i]
	if p.wants[l].Whole() || v.chance.IntN(6) > 0 || !v.room(l, p.wants[l]) {
		return
	}
	p.clock--
	p.asked[l] = v.now
	v.record(p, trace.Event{Kind: trace.Request, Lock: lockName(l), Share: p.wants[l]})
	p.clock--
	v.enter(i, l, false)
}
