package transport

import (
	"cmp"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay"
	"github.com/conchlock/conch/internal/transport/wire"
)

// What relay's messages say about holders that share a lock.

const (
	// sharerSize bounds a sharer on the wire.
	sharerSize = stampSize + 5*numberSize
	// maxSharers bounds the sharers that one message names. Voters know more of them than
	// are inside.
	maxSharers = 8192
)

func encodeShare(s algo.Share) *wire.RelayShare {
	if s == (algo.Share{}) {
		return nil
	}
	return &wire.RelayShare{Take: s.Take, Of: s.Of}
}

func encodeSharers(list []relay.Sharer) []*wire.RelaySharer {
	var sharers []*wire.RelaySharer
	for i := range list {
		s := &list[i]
		sharers = append(sharers, &wire.RelaySharer{
			Number: uint64(s.Number), Peer: string(s.Peer), Incarnation: uint64(s.Incarnation), Share: encodeShare(s.Share), LeftNs: int64(s.Left),
		})
	}
	return sharers
}

func encodeTokens(list []algo.Token) []uint64 {
	var tokens []uint64
	for _, t := range list {
		tokens = append(tokens, uint64(t))
	}
	return tokens
}

// encodeSharing overwrites dst's message if m is one of those that only shared locks need.
func encodeSharing(dst *wire.Packet, m algo.Message) bool {
	switch m := m.(type) {
	case relay.Stay:
		dst.Message = &wire.Packet_RelayStay{RelayStay: &wire.RelayStay{
			Term: encodeStamp(m.Term), Number: uint64(m.Number), Share: encodeShare(m.Share), NowNs: int64(m.Now),
		}}
	case relay.Stayed:
		dst.Message = &wire.Packet_RelayStayed{RelayStayed: &wire.RelayStayed{Number: uint64(m.Number), Lease: encodeLease(m.Lease)}}
	case relay.Wait:
		dst.Message = &wire.Packet_RelayWait{RelayWait: &wire.RelayWait{Number: uint64(m.Number), Incarnation: uint64(m.Incarnation), Share: encodeShare(m.Share)}}
	case relay.Left:
		dst.Message = &wire.Packet_RelayLeft{RelayLeft: &wire.RelayLeft{Number: uint64(m.Number)}}
	case relay.Stays:
		dst.Message = &wire.Packet_RelayStays{RelayStays: &wire.RelayStays{Number: uint64(m.Number), Share: encodeShare(m.Share)}}
	default:
		return false
	}
	return true
}

// sharing decodes such a message; it returns nil if it is none.
func (f *fields) sharing(p *wire.Packet) algo.Message {
	switch m := p.GetMessage().(type) {
	case *wire.Packet_RelayStay:
		s := m.RelayStay
		return relay.Stay{Term: f.stamp("term", s.GetTerm()), Number: f.token("number", s.GetNumber()), Share: f.part(s.GetShare()), Now: f.instant("now", s.GetNowNs())}
	case *wire.Packet_RelayStayed:
		return relay.Stayed{Number: f.token("number", m.RelayStayed.GetNumber()), Lease: f.lease(m.RelayStayed.GetLease())}
	case *wire.Packet_RelayWait:
		s := m.RelayWait
		return relay.Wait{Number: f.token("number", s.GetNumber()), Incarnation: algo.Incarnation(s.GetIncarnation()), Share: f.share(s.GetShare())}
	case *wire.Packet_RelayLeft:
		return relay.Left{Number: f.token("number", m.RelayLeft.GetNumber())}
	case *wire.Packet_RelayStays:
		return relay.Stays{Number: f.token("number", m.RelayStays.GetNumber()), Share: f.part(m.RelayStays.GetShare())}
	}
	return nil
}

// share decodes how much of a lock somebody wants.
func (f *fields) share(s *wire.RelayShare) algo.Share {
	share := algo.Share{Take: s.GetTake(), Of: s.GetOf()}
	if s != nil && (share.Take == 0 || share.Take > share.Of) {
		f.fail("share", "%d of %d parts are no share of a lock", share.Take, share.Of)
	}
	return share
}

// part decodes how much of a lock somebody has who leaves room for others.
func (f *fields) part(s *wire.RelayShare) algo.Share {
	share := f.share(s)
	if share.Whole() {
		f.fail("share", "%d of %d parts leave no room for others", share.Take, share.Of)
	}
	return share
}

func (f *fields) sharers(list []*wire.RelaySharer) []relay.Sharer {
	if len(list) > maxSharers {
		f.fail("inside", "%d holders are named, at most %d can be", len(list), maxSharers)
		return nil
	}
	var sharers []relay.Sharer
	for _, s := range list {
		sharer := relay.Sharer{Number: f.token("inside", s.GetNumber())}
		if s.GetPeer() != "" { // else it is out
			sharer.Peer, sharer.Incarnation, sharer.Share = f.peer("inside", s.GetPeer()), algo.Incarnation(s.GetIncarnation()), f.part(s.GetShare())
			sharer.Left = algo.Duration(f.length("inside", s.GetLeftNs()))
		}
		sharers = append(sharers, sharer)
	}
	if !ascends(sharers, func(a, b relay.Sharer) int { return cmp.Compare(a.Number, b.Number) }) {
		f.fail("inside", "its holders are not sorted")
	}
	return sharers
}

func (f *fields) tokens(name string, list []uint64) []algo.Token {
	if len(list) > maxSharers {
		f.fail(name, "%d holders are named, at most %d can be", len(list), maxSharers)
		return nil
	}
	var tokens []algo.Token
	for _, n := range list {
		tokens = append(tokens, f.token(name, n))
	}
	if !ascends(tokens, cmp.Compare) {
		f.fail(name, "its holders are not sorted")
	}
	return tokens
}
