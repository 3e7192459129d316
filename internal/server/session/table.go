package session

import (
	"cmp"
	"context"
	"crypto/rand"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/access/rules"
	"github.com/conchlock/conch/internal/hold/locker"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/sys/clock"
)

// Config connects a Table to its peer. All fields are required.
type Config struct {
	// Peer is the name of the peer.
	Peer string
	// Queue grants the locks.
	Queue locker.Queue
	// Clock reads the clock of leases, and TTL the peers' TTL. Neither may block.
	Clock func() algo.Instant
	TTL   func() algo.Duration
	// Drift is by how much the rate of a client's clock may differ from that of Clock, in parts
	// per million.
	Drift int64
	// MayTake reports whether the owner of a session may take a lock. It is asked when a request
	// arrives, and again when its wait ends. Refuse returns the error for a request that fails
	// for this reason.
	MayTake func(owner rules.Identity, lock string) bool
	Refuse  func(owner rules.Identity, lock string) error
	// AwaitNetwork returns when the readers of all connections that have data have been woken.
	// The gate calls it between two batches of new requests, and it measures the load.
	AwaitNetwork func()
	// MaxSessions limits the sessions, and MaxWaiting the requests of all sessions that wait.
	MaxSessions, MaxWaiting int
}

// Table has the sessions of one peer. To end it, call Stop, Drain and Close in this order.
type Table struct {
	cfg      Config
	run      string          // It begins all session IDs, and is new at each start of the peer.
	stopping context.Context // It ends the calls that wait for news.
	stop     context.CancelFunc
	released chan struct{}  // It wakes Drain.
	work     sync.WaitGroup // It counts the goroutines and the requests that wait.

	mu       sync.Mutex
	gate     gate
	load     load
	clients  map[string]*usage // The key is Options.Origin.
	byID     map[string]*Session
	silent   []silence    // These are the latest sessions that have timed out.
	waiting  int          // So many requests wait, at the gate or for their lock.
	stopped  bool         // Stop was called.
	movable  bool         // Holds could have tickets when Stop was called.
	carried  algo.Instant // Until then, holds with tickets are renewed in spite of Stop.
	outlived algo.Instant // No lease of a hold with a ticket lasts longer.
}

// New returns a table without sessions.
func New(cfg Config) *Table {
	t := &Table{cfg: cfg, run: rand.Text()[:8], byID: make(map[string]*Session), clients: make(map[string]*usage), released: make(chan struct{}, 1)}
	t.stopping, t.stop = context.WithCancel(context.Background())
	return t
}

// Options describe the client of a new session.
type Options struct {
	// Owner is the only caller that can find the session.
	Owner rules.Identity
	// Origin names the client for the limits. The sessions of one client have the same.
	Origin string
	// Label describes the requests that have no label of their own.
	Label string
	// Host and Release describe all requests of the session, as in locker.Request.
	Host, Release string
	// TTL is how long the session lasts without a call.
	TTL time.Duration
	// Punctual is explained in the package comment.
	Punctual bool
	// Moves says that the client asks for tickets when it learns that the peer is stopping.
	Moves bool
}

// Open begins a session.
func (t *Table) Open(o Options) (*Session, error) {
	s := &Session{
		table: t, id: t.run + "-" + rand.Text() + "." + t.cfg.Peer, client: o, opened: time.Now(),
		requests: make(map[string]*request), news: make(chan struct{}, 1), fresh: make(chan struct{}, 1), probed: make(chan struct{}, 1),
	}
	s.onNews = s.notify
	t.mu.Lock()
	defer t.mu.Unlock()
	s.usage = cmp.Or(t.clients[o.Origin], new(usage))
	switch {
	case t.stopped:
		return nil, fault.ErrClosed
	case len(t.byID) >= t.cfg.MaxSessions:
		return nil, fault.Errorf(fault.ErrTooMany, "%d programs have sessions with this peer, and that is the limit", t.cfg.MaxSessions)
	case overQuota(s.usage.sessions, len(t.byID), t.cfg.MaxSessions):
		return nil, fault.Errorf(fault.ErrTooMany, "this client has %d sessions with the peer, and the rest is kept for others: close those that it no longer needs", s.usage.sessions)
	}
	t.byID[s.id], t.clients[o.Origin] = s, s.usage
	s.usage.sessions++
	s.timer = time.AfterFunc(clock.Timer(o.TTL), s.expire)
	s.heard, s.paced = t.cfg.Clock(), t.cfg.TTL()
	s.live(s.heard)
	s.armed = s.expires
	return s, nil
}

// Find returns the session that a call names, and counts the call as a sign of life. The argument
// asked is the reading of the client's clock in the call, or 0. A caller that does not own the
// session gets the same error as if it did not exist.
//
// After Stop, a session counts as ended once it holds nothing. Until then it must stay known,
// because a client releases nothing in a session that has ended.
func (t *Table) Find(id string, caller rules.Identity, asked int64) (*Session, error) {
	s, err := t.lookup(id, caller, asked)
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stopped && (err != nil || len(s.requests) == 0) {
		return nil, &NotFoundError{", since the peer is being stopped"}
	}
	return s, err
}

// FindAny is like Find, but Stop makes no difference to it. It is for calls that need no new lease,
// such as a release.
func (t *Table) FindAny(id string, caller rules.Identity) (*Session, error) {
	return t.lookup(id, caller, 0)
}

func (t *Table) lookup(id string, caller rules.Identity, asked int64) (*Session, error) {
	t.mu.Lock()
	now := t.cfg.Clock()
	s := t.byID[id]
	if s != nil && !s.client.Owner.Same(caller) {
		t.mu.Unlock()
		return nil, errNotFound
	}
	over := s == nil || s.over(now)
	if !over {
		s.live(now)
		s.heard, s.lapsed = now, false
		// The reading of a late call would shorten the leases that count from it.
		if late := s.client.Punctual && s.asked != 0 && asked <= s.asked; asked != 0 && !late {
			s.asked, s.got = asked, now
		}
	}
	t.mu.Unlock()
	switch {
	case !over:
		return s, nil
	case s != nil: // Its timer has stood still while the machine slept.
		s.end(true)
	}
	return nil, t.whyNotFound(id)
}

// Len returns the number of sessions.
func (t *Table) Len() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.byID)
}

// Close ends all sessions, and waits for their goroutines. It releases holds whatever their leases
// are, so Drain must have returned.
func (t *Table) Close() {
	t.mu.Lock()
	all := slices.Collect(maps.Values(t.byID))
	t.mu.Unlock()
	for _, s := range all {
		s.end(false)
	}
	t.work.Wait()
}
