package link

import (
	"sync/atomic"
	"time"
)

// A link can be up and yet be useless, because its packets wait behind others for longer than a lease
// allows. Each side measures how long its own packets stay unacknowledged. It tells the result in the
// beats with which it answers the other side's stream, since those do not wait behind packets.

const (
	// lateBeats is after how many beats an unacknowledged packet is late. That is half a TTL. On a
	// healthy link, the round trip takes up to one beat, and an acknowledgement waits up to two.
	lateBeats = 4
	// lagBeats is for how many beats in a row packets must be late before the link lags. That is two
	// TTLs, which outlasts one large page and a short pause.
	lagBeats = 16
)

// lag is by how much the packets of a link are late, if they have been so for long. Otherwise it is 0.
type lag struct {
	outward atomic.Int64 // as this side has measured
	inward  atomic.Int64 // as the other side has told
	beats   int          // for which packets have been late; guarded by peer.mu
}

// reset forgets what is known about an earlier session.
func (l *lag) reset() {
	l.beats = 0
	l.outward.Store(0)
	l.inward.Store(0)
}

// measureLag is called at every beat. A link that is down keeps its count, because a slow network may
// break its streams again and again.
func (p *peer) measureLag(beat time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.up || p.link == nil {
		return
	}

	p.sendMu.Lock()
	age := p.link.queue.age(time.Since(p.t.began))
	p.sendMu.Unlock()

	p.lag.beats++
	if age <= lateBeats*beat {
		p.lag.beats = 0
	}
	if p.lag.beats < lagBeats {
		age = 0
	}
	p.lag.outward.Store(int64(age))
}

// longest returns the lag of the worse direction.
func (l *lag) longest() time.Duration { return time.Duration(max(l.outward.Load(), l.inward.Load())) }
