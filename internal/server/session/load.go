package session

import (
	"math"
	"time"

	"github.com/conchlock/conch/algo"
)

// Each round of renewals wakes the keep-alives of all sessions, and the last of them is answered
// late. How late depends on the machine and on what else runs there, so the peer measures it.
// While keep-alives come, it sends probes through the queues in which they wait. Three things
// follow from the result:
//
//   - Clients are told how late an answer may be. Otherwise they would take lateness for a failure
//     and connect again, which costs the peer far more than an answer.
//   - That lateness does not count as a client's silence.
//   - New requests are refused before keep-alives take half of the time. The other half is for the
//     clients of a peer that fails.

const (
	// A keep-alive is one unit of work when it arrives and one when it is answered, and
	// leasesPerUnit leases in the answer are another.
	leasesPerUnit = 16
	// A request costs requestUnits together with its release, or refusalUnits if it is refused.
	requestUnits = 8
	refusalUnits = 2
	// probeUnits is the work between the end of one probe and the start of the next.
	probeUnits = 64
	// fullUnits is the least recent work of a peer that is full. If there is less, keep-alives are
	// not what makes the peer slow, and refusing requests would not help.
	fullUnits = 1024
	// The peer is full when probes wait for 1/fullShare of the time. Keep-alives then take a third
	// to a half of the time, because no probe sees those that are served as soon as they arrive.
	fullShare = 5
	// Measurements fade with a time constant of the TTL divided by fadeShare: two rounds.
	fadeShare = 3
)

// load measures how busy the peer is with keep-alives. It reads no clock and starts no probe itself.
type load struct {
	at     algo.Instant  // The next four fields are those of this moment.
	units  float64       // recent work for keep-alives
	others float64       // recent work for new requests
	busy   algo.Duration // recent time in which a probe waited for keep-alives
	worst  algo.Duration // the longest recent probe

	probing  bool
	began    algo.Instant // of the current probe
	unprobed int          // units since the latest probe
}

// advance brings the measurements up to now. Keep-alives are charged only their share of the time in
// which a probe waits, so that a stream of short locks does not make the peer look full.
func (l *load) advance(now algo.Instant, ttl algo.Duration) {
	elapsed, memory := max(now.Sub(l.at), 0), float64(ttl/fadeShare)
	kept := math.Exp(-float64(elapsed) / memory)
	share := l.units / (l.units + l.others + 1)
	l.at, l.units, l.others = now, l.units*kept, l.others*kept
	l.busy, l.worst = algo.Duration(float64(l.busy)*kept), algo.Duration(float64(l.worst)*kept)
	if l.probing {
		l.worst = max(l.worst, now.Sub(l.began))
		l.busy += algo.Duration(share * memory * (1 - kept))
	}
}

// keepAlive counts work for keep-alives. If it returns true, the caller must start a probe, and call
// probed at its end.
func (l *load) keepAlive(now algo.Instant, ttl algo.Duration, units int) (probe bool) {
	l.advance(now, ttl)
	l.units, l.unprobed = l.units+float64(units), l.unprobed+units
	if l.probing || l.unprobed < probeUnits {
		return false
	}
	l.probing, l.began = true, now
	return true
}

func (l *load) probed(now algo.Instant, ttl algo.Duration) {
	l.advance(now, ttl)
	l.probing, l.unprobed = false, 0
}

// idle reports that admit would return true and need not be called. It saves reading the clock.
func (l *load) idle() bool { return !l.probing && l.units < fullUnits }

// admit reports whether there is room for a new request.
func (l *load) admit(now algo.Instant, ttl algo.Duration) bool {
	l.advance(now, ttl)
	if l.units >= fullUnits && l.busy >= ttl/fadeShare/fullShare {
		l.others += refusalUnits
		return false
	}
	l.others += requestUnits
	return true
}

// lateness returns how much later than usual a keep-alive may be answered. It has to be read from
// its connection and then be woken, and each can take as long as a probe.
func (l *load) lateness() algo.Duration { return 2 * l.worst }

// countKeepAlive counts work for keep-alives, and starts a probe if one is due.
func (t *Table) countKeepAlive(units int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stopped || !t.load.keepAlive(t.cfg.Clock(), t.cfg.TTL(), units) {
		return
	}
	t.work.Go(func() {
		t.probe()
		t.mu.Lock()
		defer t.mu.Unlock()
		t.load.probed(t.cfg.Clock(), t.cfg.TTL())
	})
}

// full reports whether keep-alives leave no room for a new request. The caller holds t.mu.
func (t *Table) full() bool {
	return !t.load.idle() && !t.load.admit(t.cfg.Clock(), t.cfg.TTL())
}

const (
	// minGrace is the lateness that clients allow for anyway.
	minGrace = 20 * time.Millisecond
	// A peer with crowd sessions or more asks for at least gracePerSession for each, even if it is
	// on time. If it fails, its clients estimate from that how many of them connect to the next peer.
	crowd           = 256
	gracePerSession = 300 * time.Microsecond
)

// Grace returns how much later than usual the client should expect answers. It leaves more than
// half of a lease for a move.
func (s *Session) Grace() time.Duration {
	t := s.table
	t.mu.Lock()
	defer t.mu.Unlock()
	grace := time.Duration(t.load.lateness())
	if n := len(t.byID); n >= crowd {
		grace = max(grace, time.Duration(n)*gracePerSession)
	} else if grace < minGrace {
		return 0
	}
	return min(grace, min(s.client.TTL, time.Duration(t.cfg.TTL()))/5)
}
