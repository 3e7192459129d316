package link

import (
	"errors"

	"github.com/conchlock/conch/algo"
)

// errRenewed ends a stream so that another one takes its place at once. The link stays as it
// is, and nobody is told that it is down, unless the next stream cannot be made.
var errRenewed = errors.New("the connection is renewed")

// Renew replaces the stream that this peer has dialed to another one, if the link is up. The
// new one is dialed at once. No packet is lost.
//
// The writer says in its last frame that it comes again, and the other side acknowledges what
// it has and ends the stream.
func (t *Transport) Renew(peer algo.PeerName) {
	p := t.peer(peer)
	if p == nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.up && p.out.liveLocked() {
		signal(p.out.renew)
	}
}

// Up says that packets can be exchanged with a peer both ways, as Handler was told.
func (t *Transport) Up(peer algo.PeerName) bool {
	p := t.peer(peer)
	if p == nil {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.up
}

// bothWaysLocked says that packets can be exchanged both ways.
func (p *peer) bothWaysLocked() bool {
	return p.in != nil && p.out != nil && p.out.link != nil && p.out.link == p.link && p.out.ctx.Err() == nil
}

// renewsLocked says, at every beat, that a stream is missing and may be about to be replaced,
// so that it is too early to call the peer down.
func (p *peer) renewsLocked() bool {
	if p.bothWaysLocked() {
		p.away = 0
	} else {
		p.away++
	}
	return p.up && p.away <= silentBeats
}
