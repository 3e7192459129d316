package client

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/conchlock/conch/internal/sys/backoff"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

const (
	// quietTime is how long a peer with watches may send nothing before it is asked for its roll. If it
	// then sends nothing for as long again, it is silent.
	quietTime = 2 * time.Second
	// checkPause is the least time between two such questions.
	checkPause = 250 * time.Millisecond
)

// errBetterPeer ends the stream of a watch that goes on at another peer.
var errBetterPeer = errors.New("another peer answers")

// monitor checks the peer of one link on behalf of all its watches. A stream cannot show that its peer
// is silent, because a lock without changes is quiet, too.
type monitor struct {
	incomplete atomic.Bool // An answer suggests that the peer has lost its majority.

	mu      sync.Mutex
	streams map[*monitored]bool
	stop    context.CancelFunc // ends the checks
}

// monitored is the stream of one watch.
type monitored struct {
	doubt *doubt
	leave context.CancelCauseFunc
	heard atomic.Bool // The stream has brought an answer.
	// firstDue is when a silent peer ends the stream, unless that has brought an answer. It is zero if the
	// watch has an earlier answer to repeat.
	firstDue time.Time
}

// setSilent says why the peer is silent, or with nil that it is not. That alone does not bring the answer
// of an earlier stream up to date.
func (s *monitored) setSilent(why error) {
	if why != nil || s.heard.Load() {
		s.doubt.set(why)
	}

	isLate := !s.heard.Load() && !s.firstDue.IsZero() && time.Now().After(s.firstDue)
	if why != nil && isLate {
		s.leave(why)
	}
}

// watch has the link's peer checked for a stream, until the returned function is called.
func (d *directory) watch(l *link, s *monitored) (done func()) {
	m := &l.monitor
	m.mu.Lock()
	defer m.mu.Unlock()
	if len(m.streams) == 0 {
		ctx, stop := context.WithCancel(d.ctx)
		m.streams, m.stop = make(map[*monitored]bool), stop
		go d.check(ctx, l)
	}
	m.streams[s] = true

	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.streams, s)
		if len(m.streams) == 0 {
			m.stop()
		}
	}
}

// each calls f for each stream, unless the checks with that context have ended.
func (m *monitor) each(ctx context.Context, f func(*monitored)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if ctx.Err() != nil {
		return
	}
	for s := range m.streams {
		f(s)
	}
}

// check tells the streams of a link whether its peer is silent. It ends them only if another peer is of
// more use, so that watches do not hop between peers that are all overloaded or all without a majority.
func (d *directory) check(ctx context.Context, l *link) {
	for pause := quietTime; backoff.Sleep(ctx, pause); pause = max(checkPause, time.Until(l.wire.Heard().Add(quietTime))) {
		silent, cutOff := diagnose(ctx, l)
		var why error
		if silent {
			why = fmt.Errorf("%w at %s", ErrNoPeer, l.target)
		}
		l.monitor.each(ctx, func(s *monitored) { s.setSilent(why) })

		if (silent || cutOff) && d.hasBetterPeer(ctx, l, silent) {
			l.monitor.each(ctx, func(s *monitored) { s.leave(errBetterPeer) })
		}
	}
}

// diagnose reports whether a peer is silent, or else has no majority. Any byte counts as an answer,
// because the roll may wait behind a large view on a slow link.
func diagnose(ctx context.Context, l *link) (silent, cutOff bool) {
	heard, incomplete := l.wire.Heard(), l.monitor.incomplete.Swap(false)
	if time.Since(heard) < quietTime && !incomplete {
		return false, false
	}

	roll, err := promptRoll(ctx, l)
	if err != nil {
		return l.wire.Heard().Equal(heard), false
	}
	return false, !member{l.target, roll}.reachesMajority()
}

// hasBetterPeer reports whether another peer answers. Unless the present one is silent, the other one
// must also have a majority.
func (d *directory) hasBetterPeer(ctx context.Context, l *link, silent bool) bool {
	other, err := d.pick(ctx)
	if err != nil || other.target == l.target {
		return false
	}
	roll, err := promptRoll(ctx, other)
	return err == nil && (silent || member{other.target, roll}.reachesMajority())
}

func promptRoll(ctx context.Context, l *link) (*conchv1.Roll, error) {
	ctx, cancel := context.WithTimeout(ctx, quietTime)
	defer cancel()
	return l.roll(ctx)
}
