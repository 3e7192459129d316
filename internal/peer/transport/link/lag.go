package link

import (
	"sync/atomic"
	"time"

	"github.com/conchlock/conch/internal/peer/node"
)

// A link can be up and yet be useless, because its packets wait behind others for longer than a lease
// allows. Each side measures how long its own packets and beats stay unacknowledged. It tells the result in
// the beats with which it answers the other side's stream, since those do not wait behind packets.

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
	outward atomic.Int64  // as this side has measured
	inward  atomic.Int64  // as the other side has told
	beats   int           // for which packets have been late; guarded by peer.mu
	told    time.Duration // what the Handler last had reason to read; guarded by peer.mu
}

// reset forgets what is known about an earlier session.
func (l *lag) reset() {
	l.beats = 0
	l.outward.Store(0)
	l.inward.Store(0)
}

// measureLag is called at every beat. A link that is down keeps its count, because a slow network may
// break its streams again and again.
func (p *peer) measureLag(o *outgoing) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.up || p.link == nil {
		return
	}

	p.sendMu.Lock()
	age := p.link.queue.age(time.Since(p.t.began))
	p.sendMu.Unlock()
	age = max(age, o.beatAge())

	p.lag.beats++
	if age <= lateBeats*o.beat {
		p.lag.beats = 0
	}
	if p.lag.beats < lagBeats {
		age = 0
	}
	p.lag.outward.Store(int64(age))

	watcher, watches := p.t.handler.(node.LagWatcher)
	if now := p.lag.longest(); watches && now != p.lag.told {
		p.lag.told = now
		watcher.LagChanged()
	}
}

// beatAge returns about how long ago the oldest unanswered beat was sent, or 0 if that is not known.
func (o *outgoing) beatAge() time.Duration {
	answered := o.beatsAnswered.Load()
	sent := o.beatsSent.Load()
	if answered == 0 || answered >= sent {
		return 0
	}
	return time.Duration(sent-answered-1) * o.beat
}

// hearLag notes what the beat of an answer says about both directions.
func (o *outgoing) hearLag(f *Frame) {
	o.beatsAnswered.Store(f.Beats)
	o.peer.lag.inward.Store(int64(f.Lag))
}

// longest returns the lag of the worse direction.
func (l *lag) longest() time.Duration { return time.Duration(max(l.outward.Load(), l.inward.Load())) }
