package transport

import (
	"context"
	"crypto/x509"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc/health/grpc_health_v1"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/access/certs"
)

const (
	// lookMax is the longest time between two looks at the certificates; it is a TTL if that
	// is shorter.
	lookMax = 10 * time.Second

	// retryTime is how long an attempt in vain is not made again, and freshTime how long nobody
	// asks again whether the other side has a new certificate.
	retryTime = time.Minute
	freshTime = time.Hour

	warnEvery = 24 * time.Hour
)

// renewal sees to it that connections last longer than certificates. It looks at the
// certificates of this side again and again, and renews the connections that were made with
// earlier ones, and those to peers whose certificates are about to end: one at a time, and only
// when the new connection is there. Otherwise the old one goes on, since a certificate that
// nobody has renewed, or a wrong clock, must not end a hold.
type renewal struct {
	t      *Transport
	every  time.Duration // between two looks
	logger *slog.Logger
	stop   context.CancelFunc
	ctx    context.Context
	runs   sync.WaitGroup

	warned time.Time // when a warning about the own certificate was logged

	mu    sync.Mutex
	known map[algo.PeerName]*proof
	spare map[algo.PeerName]*dialed // made, and to be used by the next Dial
}

// proof is what a connection that this side has dialed rests on.
type proof struct {
	edition string            // of the certificates of this side
	cert    *x509.Certificate // It ends first in the chain of the other side.
	retry   time.Time         // no attempt to renew the connection before
	ask     time.Time         // nor before, if it is only for the certificate of the other side
	failure string            // of the last attempt, to log it once
}

func newRenewal(t *Transport, ttl time.Duration, logger *slog.Logger) *renewal {
	if logger == nil {
		logger = slog.New(slog.DiscardHandler)
	}
	r := &renewal{t: t, every: min(max(ttl, time.Second), lookMax), logger: logger, known: make(map[algo.PeerName]*proof), spare: make(map[algo.PeerName]*dialed)}
	r.ctx, r.stop = context.WithCancel(context.Background())
	return r
}

// run looks at the certificates every so often, until close.
func (r *renewal) run() {
	r.look(time.Now())
	ticker := time.NewTicker(r.every)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			r.look(time.Now())
			r.renewOne(time.Now())
		case <-r.ctx.Done():
			return
		}
	}
}

func (r *renewal) close() {
	r.stop()
	r.runs.Wait()
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, d := range r.spare {
		d.Close()
		delete(r.spare, name)
	}
}

// look looks at the files, and warns if the certificate of this peer is about to end.
func (r *renewal) look(now time.Time) {
	first, err := r.t.certs.OwnFirstToEnd()
	if err != nil || !certs.Late(first, now) || now.Sub(r.warned) < warnEvery {
		return
	}
	r.warned = now
	if first.IsCA {
		r.logger.Warn("the certificate of this peer ends soon, with its authority: replace both", "ends", first.NotAfter, "authority", first.Subject.CommonName)
		return
	}
	r.logger.Warn("the certificate of this peer ends soon: replace its file", "ends", first.NotAfter)
}

// made takes note of a connection that carries a link now.
func (r *renewal) made(to algo.PeerName, p *proof) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p == nil {
		delete(r.known, to)
	} else {
		r.known[to] = p
	}
}

// ends says until when the certificate of the other side is valid.
func (r *renewal) ends(name algo.PeerName) time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	if p := r.known[name]; p != nil {
		return p.cert.NotAfter
	}
	return time.Time{}
}

// forget forgets a peer that is gone.
func (r *renewal) forget(name algo.PeerName) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.known, name)
	if d := r.spare[name]; d != nil {
		d.Close()
		delete(r.spare, name)
	}
}

// take returns a connection that was made beforehand; nil if there is none.
func (r *renewal) take(to algo.PeerName, addr string) *dialed {
	r.mu.Lock()
	defer r.mu.Unlock()
	d := r.spare[to]
	delete(r.spare, to)
	if d != nil && (d.addr != addr || time.Since(d.made) > handshakeTime/2) { // the other side may have given it up
		d.Close()
		return nil
	}
	return d
}

// renewOne renews a connection, if any is due.
func (r *renewal) renewOne(now time.Time) {
	edition, err := r.t.certs.Edition()
	if err != nil {
		return
	}
	name, old := r.due(edition, now)
	if old == nil {
		return
	}
	next, err := r.connect(name)
	if r.keep(name, old, next, err, now) {
		r.t.links.Renew(name)
	}
}

// due returns a connection that should be renewed, with the one that has waited longest first.
func (r *renewal) due(edition string, now time.Time) (name algo.PeerName, old *proof) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, to := range slices.Sorted(maps.Keys(r.known)) {
		p := r.known[to]
		wanted := p.edition != edition || certs.Late(p.cert, now) && !now.Before(p.ask)
		if wanted && !now.Before(p.retry) && (old == nil || p.retry.Before(old.retry)) && r.t.links.Up(to) {
			name, old = to, p
		}
	}
	return name, old
}

// keep decides about a new connection, and says whether it is to replace the old one.
func (r *renewal) keep(name algo.PeerName, old *proof, next *dialed, err error, now time.Time) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.ctx.Err() != nil || r.known[name] != old: // closed or removed, or there is another one already
		if err == nil {
			next.Close()
		}
		return false
	case err != nil:
		old.retry = now.Add(retryTime)
		if old.failure != err.Error() {
			old.failure = err.Error()
			r.logger.Warn("a connection cannot be renewed, and goes on as it is", "peer", name, "reason", err)
		}
		return false
	case next.conn.proof.edition == old.edition && next.conn.proof.cert.Equal(old.cert):
		next.Close() // the other side has no new certificate yet
		old.ask = now.Add(freshTime)
		return false
	}
	r.spare[name] = next
	return true
}

// connect makes a connection to a peer, and returns when both sides have accepted the
// certificates of each other.
func (r *renewal) connect(to algo.PeerName) (*dialed, error) {
	ctx, cancel := context.WithTimeout(r.ctx, handshakeTime)
	defer cancel()
	d, err := r.t.open(ctx, to, r.t.Located(to), 0)
	if err != nil {
		return nil, err
	}
	if d.conn.proof == nil {
		d.Close()
		return nil, certs.ErrPlain
	}
	if _, err := grpc_health_v1.NewHealthClient(d.client).Check(ctx, new(grpc_health_v1.HealthCheckRequest)); err != nil {
		defer d.Close()
		return nil, r.t.explain(d.conn, err)
	}
	return d, nil
}
