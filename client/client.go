// Package client lets a program use the locks of the peer that runs on its machine
// (conch peer), instead of being a peer itself. It offers the same mutexes as package
// conch, so switching between the two changes one line:
//
//	peers, err := client.Dial(ctx, client.Config{})   // instead of conch.Join
//	if err != nil {
//		return err
//	}
//	defer peers.Close()
//
//	hold, err := peers.Mutex("nightly-report").Lock(ctx)
//
// Like a conch.Peer, a Client can also show who holds and who waits for the locks of
// the cluster (Look, Watch), ask holders to release them or end their holds (AskHolder,
// EndHold), and report the state of the peer (Status, Ready). A program that needs no
// lock, or none yet, calls New instead of Dial.
//
// # Guarantees
//
// The guarantees are those of package conch. In addition, they depend on the session
// between the program and the peer. The session ends when the peer has not heard from
// the program for Config.TTL, because the program is paused or the connection is
// broken. All its holds end with it.
//
// The context of a hold ends before that. A program that is paused cannot notice, but
// the resource can, by the token. If a connection breaks and is restored before a lease
// ends, the program keeps that hold. It keeps its places in the queue, too, unless its turn
// comes and goes meanwhile. When the peer restarts, its sessions and their holds end.
package client

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"connectrpc.com/connect/v2"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/backoff"
	"github.com/conchlock/conch/internal/certs"
	"github.com/conchlock/conch/internal/env"
	"github.com/conchlock/conch/internal/fault"
	"github.com/conchlock/conch/internal/local"
	"github.com/conchlock/conch/internal/locker"
	"github.com/conchlock/conch/internal/viewcodec"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
	"github.com/conchlock/conch/proto/conch/v1/conchv1connect"
)

// ErrNoPeer means that no peer answers. Dial and Lock certainly had no effect then. For
// other operations, the error says whether they may have had one.
var ErrNoPeer = local.ErrNoPeer

// ErrDenied means that the rules of the peer do not allow an operation: it had no effect.
var ErrDenied = local.ErrDenied

// Config says which peer to use. The zero value selects the peer on this machine that
// serves at the default address.
type Config struct {
	// Addr is the address at which the peer serves programs: unix:PATH, or HOST:PORT. A
	// peer on another machine requires TLS. The default is $CONCH_ADDR or, if that is not set, a Unix socket:
	// conch/conch.sock in $XDG_RUNTIME_DIR if that is set, otherwise
	// /run/conch/conch.sock for root, and conch-UID/conch.sock in the directory for
	// temporary files for other users.
	Addr string
	// TLS is the certificate by which this program proves its name at HOST:PORT, and the
	// authorities that it trusts. The program accepts every peer that they have issued a
	// certificate for. At a Unix socket, TLS is not used.
	TLS conch.TLS
	// TTL is how long the peer keeps this program's holds and requests without hearing
	// from it. If the program is paused, others wait this long or for the TTL of the peers,
	// whichever is shorter. The default is 15 s, the minimum 1 s, the maximum 1 h. The client
	// contacts the peer three times per TTL.
	//
	// A hold also ends if the peer itself cannot renew its lease, even if the session
	// goes on. If this program dies, others may wait less; see Alone.
	TTL time.Duration
	// Label describes this program to people who ask who holds a lock. conch.WithLabel
	// sets the label of a single hold. It has at most conch.MaxLabel bytes.
	Label string
	// Alone promises that nothing this program does under a lock outlives its process:
	// no child process and no request that it has sent. If the program then dies
	// without calling Close, its locks are free at once.
	//
	// By default, others wait until the leases end, as they do for a peer, because
	// child processes may still be running. Requests for locks are cancelled at once in
	// either case. Alone requires Linux, and a peer that serves on a Unix socket and
	// sees the same processes as this program. Otherwise the TTL of the session
	// applies.
	Alone bool
}

// Client is a connection to the peer on this machine. Its methods are safe for
// concurrent use.
type Client struct {
	wire  *local.Wire
	calls conchv1connect.LocksClient
	views conchv1connect.ViewsClient
	peers conchv1connect.PeersClient
	cfg   Config
	clock func() algo.Instant

	ctx    context.Context // ends with Close
	cancel context.CancelCauseFunc
	work   sync.WaitGroup

	mu      sync.Mutex
	session *session      // nil: none yet, or the last one has ended
	opening chan struct{} // closed when an attempt to open one has ended; nil without one
	closing sync.Once
}

// locks makes the mutexes of a client. Package conch implements it.
type locks interface {
	Mutex(name string) *conch.Mutex
	RWMutex(name string) *conch.RWMutex
	Semaphore(name string, n int) *conch.Semaphore
}

func (c *Client) locks() locks { return env.Locks(c).(locks) }

// New returns a client without contacting the peer, which need not be running yet. The
// client contacts it when a method needs it. The first call of Lock opens a session,
// and waits for the peer to appear as it waits for the lock. The error says what is
// wrong with Config.Addr.
func New(cfg Config) (*Client, error) { return newClient(cfg, env.RealClient()) }

// newClient is New in a given environment.
func newClient(cfg Config, on env.Client) (*Client, error) {
	addr := local.Addr(cfg.Addr)
	var source *certs.Source
	if cfg.TLS != (conch.TLS{}) && !strings.HasPrefix(addr, local.UnixPrefix) {
		var err error
		if source, err = certs.Open(certs.Settings(cfg.TLS), nil); err != nil {
			return nil, fmt.Errorf("client: %w", fmt.Errorf("TLS: %w", err))
		}
	}
	wire, err := local.DialWith(on.Dial, addr, source)
	if err != nil {
		return nil, fmt.Errorf("client: %w", err)
	}
	calls := connect.NewClient(wire)
	c := &Client{
		wire: wire, calls: conchv1connect.NewLocksClient(calls), views: conchv1connect.NewViewsClient(calls), peers: conchv1connect.NewPeersClient(calls),
		cfg: cfg, clock: on.Clock,
	}
	c.ctx, c.cancel = context.WithCancelCause(context.Background())
	return c, nil
}

// Dial is like New, but opens a session at once and fails if no peer answers. After
// Dial has returned, ctx has no effect on the client.
func Dial(ctx context.Context, cfg Config) (*Client, error) {
	c, err := New(cfg)
	if err != nil {
		return nil, err
	}
	if _, err := c.live(ctx); err != nil {
		c.wire.Close()
		return nil, fmt.Errorf("client: %w", c.wire.Explain(err))
	}
	return c, nil
}

// Mutex returns the lock with the given name. See conch.Peer.Mutex.
func (c *Client) Mutex(name string) *conch.Mutex { return c.locks().Mutex(name) }

// Lead makes the caller a candidate for the lead, and calls f when it leads. See
// conch.Peer.Lead.
func (c *Client) Lead(ctx context.Context, name string, f func(ctx context.Context, hold *conch.Hold) error, options ...conch.Option) error {
	return c.Mutex(name).Lead(ctx, f, options...)
}

// Addr returns the address of the peer.
func (c *Client) Addr() string { return c.wire.Addr() }

// Close releases all locks, cancels all requests, and ends the session. Calls that are
// waiting return conch.ErrClosed, and so do later calls.
func (c *Client) Close() error {
	var err error
	c.closing.Do(func() {
		c.mu.Lock()
		s := c.session
		c.session = nil
		c.cancel(conch.ErrClosed) // under mu: who starts something has looked, or will
		c.mu.Unlock()
		c.work.Wait()
		if s != nil {
			s.lose(conch.ErrClosed)
			ctx, cancel := context.WithTimeout(context.Background(), closeTime)
			defer cancel()
			if _, failed := c.calls.Close(ctx, &conchv1.CloseRequest{Session: s.id}); failed != nil {
				err = fmt.Errorf("client: the peer could not be told, and will release this program's locks when the session ends after %s: %w", s.ttl, c.wire.Explain(failed))
			}
		}
		c.wire.Close()
	})
	return err
}

// closeTime is how long Close tries to tell the peer.
const closeTime = 2 * time.Second

// live returns the session, opened if need be.
func (c *Client) live(ctx context.Context) (*session, error) {
	for {
		c.mu.Lock()
		switch {
		case c.ctx.Err() != nil:
			c.mu.Unlock()
			return nil, conch.ErrClosed
		case c.session != nil:
			defer c.mu.Unlock()
			return c.session, nil
		case c.opening == nil:
			c.opening = make(chan struct{})
			c.mu.Unlock()
			return c.open(ctx)
		}
		opening := c.opening
		c.mu.Unlock()
		select {
		case <-opening:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
}

// open opens a session.
func (c *Client) open(ctx context.Context) (*session, error) {
	r := &conchv1.OpenRequest{Label: c.cfg.Label, Process: local.Process(), Alone: c.cfg.Alone, Punctual: true}
	if c.cfg.TTL != 0 {
		r.Ttl = durationpb.New(c.cfg.TTL)
	}
	answer, err := c.calls.Open(ctx, r)
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.opening)
	c.opening = nil
	switch {
	case err != nil:
		return nil, err
	case c.ctx.Err() != nil:
		return nil, conch.ErrClosed // what was just opened ends by itself
	}
	s := newSession(c, answer.GetSession(), answer.GetTtl().AsDuration())
	c.session = s
	c.work.Go(s.keepAlive)
	return s, nil
}

// forget drops a session that has ended; the next call opens a new one.
func (c *Client) forget(s *session) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.session == s {
		c.session = nil
	}
}

// start starts a goroutine that Close waits for, if it is not too late.
func (c *Client) start(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.ctx.Err() == nil {
		c.work.Go(f)
	}
}

// Acquire implements Mutex.Lock. It retries when connections break or sessions end.
//
// Deprecated: Use Client.Mutex.
func (c *Client) Acquire(ctx context.Context, lock string, o locker.Request) (locker.Hold, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	ctx, cancel := c.during(ctx)
	defer cancel()
	for retry := newBackoff(); ; {
		h, wait, err := c.attempt(ctx, lock, o)
		switch {
		case err == nil:
			return h, nil
		case ctx.Err() != nil:
			return nil, wait.Wrap(cause(ctx, err))
		case errors.Is(c.explain(err), conch.ErrNotAcquired):
			return nil, c.explain(err)
		case connect.CodeOf(err) == connect.CodeDeadlineExceeded && limited(ctx):
			<-ctx.Done() // the peer was told of its deadline, and has a clock of its own
			return nil, wait.Wrap(context.Cause(ctx))
		case !temporary(err):
			return nil, c.explain(err)
		}
		if !retry.Wait(ctx) {
			return nil, cause(ctx, c.wire.Explain(err))
		}
	}
}

// during returns a context that ends with ctx, or with the client.
func (c *Client) during(ctx context.Context) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	if c.ctx.Err() != nil {
		cancel(conch.ErrClosed)
	}
	stop := context.AfterFunc(c.ctx, func() { cancel(conch.ErrClosed) })
	return ctx, func() {
		stop()
		cancel(nil)
	}
}

// limited says that ctx ends by time.
func limited(ctx context.Context) bool {
	_, ok := ctx.Deadline()
	return ok
}

// Busy returns false. The peer itself makes sure that Mutex.TryLock returns soon.
//
// Deprecated: Use Client.Look.
func (c *Client) Busy(context.Context, string) (bool, error) { return false, nil }

// newBackoff returns the pauses between attempts to reach the peer.
func newBackoff() backoff.Backoff {
	return backoff.Backoff{Min: 20 * time.Millisecond, Max: time.Second}
}

// explain returns the error of a call about a lock. If a conch.Peer could have failed in the
// same way, it is the same error. Otherwise it names the peer and says what to do.
func (c *Client) explain(err error) error {
	answer := fault.Decode(err)
	switch {
	case answer == nil, answer.Kind == nil && connect.CodeOf(err) != connect.CodeUnknown:
	case errors.Is(answer, fault.ErrClosed), errors.Is(answer, context.Canceled):
		// To the caller, these would mean that it has closed the client or cancelled the call.
	default:
		return answer
	}
	return c.wire.Explain(err)
}

// cause says why a call gave up, and what stood in its way, if anything.
func cause(ctx context.Context, err error) error {
	why := context.Cause(ctx)
	if errors.Is(err, why) || errors.Is(err, ctx.Err()) || connect.CodeOf(err) == connect.CodeDeadlineExceeded {
		return why
	}
	return fmt.Errorf("%w (%w)", why, err)
}

// attempt wants a lock in the present session. If it gives up, it also returns what the
// request was waiting for.
func (c *Client) attempt(ctx context.Context, lock string, o locker.Request) (h *hold, wait fault.Wait, err error) {
	s, err := c.live(ctx)
	if err != nil {
		return nil, wait, err
	}
	w := &conchv1.AcquireRequest{Session: s.id, RequestId: s.wish(), Lock: lock, Try: o.Try, Label: o.Label, Trace: o.Trace, Share: shareOf(o.Share)}
	defer o.Progress.Report(func(ctx context.Context) { c.progress(ctx, w, o.Progress) })()
	again := false // the peer may have heard of it before
	for retry := newBackoff(); ; {
		w.AskedNs = int64(c.clock())
		answer, err := c.calls.Acquire(ctx, w)
		if err == nil {
			h, err = s.take(ctx, w.RequestId, again, o.Share, answer.GetLease())
			return h, wait, err
		}
		s.notice(err)
		again = again || !local.Unsent(err)
		if !temporary(err) || s.ctx.Err() != nil || !retry.Wait(ctx) { // else the same wish, in its place
			if again {
				wait = s.giveUp(w.RequestId)
			}
			return nil, wait, err
		}
	}
}

// progress tells what a wish waits for, as long as the peer says so.
func (c *Client) progress(ctx context.Context, w *conchv1.AcquireRequest, tell locker.Progress) {
	for retry := newBackoff(); ; {
		stream, err := c.views.Watch(ctx, &conchv1.WatchViewRequest{Lock: w.Lock, Session: w.Session, RequestId: w.RequestId})
		for err == nil {
			var answer *conchv1.WatchViewResponse
			if answer, err = stream.Receive(); err == nil {
				retry.Reset()
				v := viewcodec.Decode(answer.GetView())
				tell(int(answer.GetPlace()), v.Lock(w.Lock))
			}
		}
		if !temporary(err) || !retry.Wait(ctx) {
			return
		}
	}
}

// temporary says that a call may succeed when it is made again: nobody answered, or
// the session has ended.
func temporary(err error) bool {
	code, _ := local.Answer(err)
	if code == 0 {
		return !errors.Is(err, conch.ErrClosed)
	}
	return code == connect.CodeUnavailable || code == connect.CodeNotFound
}
