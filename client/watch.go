package client

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client/internal/failover"
	"github.com/conchlock/conch/internal/peer/board"
	"github.com/conchlock/conch/internal/rpc/viewcodec"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
	"github.com/conchlock/conch/proto/conch/v1/conchv1connect"
	"github.com/conchlock/conch/view"
)

// Watch calls tell with the result of Look, and again whenever it changes. See conch.Peer.Watch.
//
// If the peer fails, falls silent or loses its majority, Watch goes on at another one that answers.
// If it knows nothing new, it repeats the last view within 5 seconds. That view is Incomplete, all its
// holders are Silent, and View.IsStale reports true.
//
// It returns when ctx ends, when the client is closed (conch.ErrClosed), or when tell returns
// an error, which Watch then returns. It returns ErrNoPeer if no peer answers at the start, or if it
// later cannot connect to any for Config.TTL. The same goes for ErrTooMany if the peer has no room for
// the watch.
func (c *Client) Watch(ctx context.Context, lock string, tell func(view.View) error) error {
	var keeper board.Keeper
	return watch[conchv1.WatchViewResponse]{
		open: func(ctx context.Context, l *link) (stream[conchv1.WatchViewResponse], error) {
			return conchv1connect.NewViewsClient(l.client).Watch(ctx, &conchv1.WatchViewRequest{Lock: lock})
		},
		incomplete: func(answer *conchv1.WatchViewResponse) bool { return answer.GetView().GetIncomplete() != "" },
		tell: func(n news[conchv1.WatchViewResponse]) (time.Duration, error) {
			v := viewcodec.Decode(n.answer.GetView())
			v.At = v.At.Add(n.age)

			// A peer keeps the moving holders that it has shown, but not those of an earlier stream.
			if n.first {
				keeper.Restart()
			}
			next := keeper.Keep(&v, func(string, *view.Holder) bool { return n.first })
			if n.doubt != nil {
				silence(&v, n.doubt)
			}
			if next.IsZero() || n.doubt != nil {
				return 0, tell(v)
			}
			return next.Sub(v.At), tell(v)
		},
	}.run(ctx, c)
}

// silence turns the last view of a peer into what is known while that peer does not answer.
func silence(v *view.View, why error) {
	v.Incomplete = "no answer from " + v.Peer
	v.Silent = append(v.Silent, view.Silent{Peer: v.Peer, Reason: why.Error(), Since: v.At})
	slices.SortFunc(v.Silent, func(a, b view.Silent) int { return cmp.Compare(a.Peer, b.Peer) })
	for _, l := range v.Locks {
		if l.Holder != nil {
			l.Holder.Silent = true
		}
		for i := range l.Sharers {
			l.Sharers[i].Silent = true
		}
	}
}

// WatchPeers calls tell with the Status of the peer, without its locks, and again whenever the
// information about peers in it changes. It changes to another peer and returns as Watch does. If it
// knows nothing new, it repeats the last Status with Silent set.
func (c *Client) WatchPeers(ctx context.Context, tell func(conch.Status) error) error {
	return watch[conchv1.WatchPeersResponse]{
		open: func(ctx context.Context, l *link) (stream[conchv1.WatchPeersResponse], error) {
			return conchv1connect.NewPeersClient(l.client).Watch(ctx, new(conchv1.WatchPeersRequest))
		},
		incomplete: func(answer *conchv1.WatchPeersResponse) bool {
			return !member{roll: answer.GetRoll()}.reachesMajority()
		},
		tell: func(n news[conchv1.WatchPeersResponse]) (time.Duration, error) {
			s := statusOf(n.answer.GetRoll(), nil)
			if n.doubt != nil {
				s.Silent = n.doubt.Error()
			}
			return 0, tell(s)
		},
	}.run(ctx, c)
}

const (
	// defaultTTL is the shortest TTL that peers choose for a Config.MinTTL of 0.
	defaultTTL = 15 * time.Second
	// doubtDelay is how long a watch keeps a doubt to itself. Most often another peer takes over at once.
	doubtDelay = 500 * time.Millisecond
)

type stream[A any] interface{ Receive() (*A, error) }

// watch follows a method that streams answers of type A, at one peer after the other.
type watch[A any] struct {
	open func(context.Context, *link) (stream[A], error)
	// incomplete reports whether an answer suggests that its peer has no majority.
	incomplete func(*A) bool
	// tell is called with each answer, and again with the latest one when a doubt begins or ends. If it
	// returns a positive duration, it is also called again after that time.
	tell func(news[A]) (again time.Duration, err error)
}

// news is the latest answer of a watch.
type news[A any] struct {
	answer *A
	first  bool          // The answer has just begun another stream.
	age    time.Duration // since the answer came
	doubt  error         // why the answer may be out of date, or nil
}

// doubt says why the latest answer of a watch may be out of date. It is safe for concurrent use.
type doubt struct {
	why     atomic.Pointer[error]
	changed chan struct{} // has room for one signal
}

func (d *doubt) get() error {
	if why := d.why.Load(); why != nil {
		return *why
	}
	return nil
}

func (d *doubt) set(why error) {
	if why == nil && d.get() == nil {
		return
	}
	d.why.Store(&why)
	select {
	case d.changed <- struct{}{}:
	default:
	}
}

// run calls w.tell on the caller's goroutine, and returns as Client.Watch does.
func (w watch[A]) run(ctx context.Context, c *Client) error {
	ctx, unbind := c.functions.Bind(ctx)
	defer unbind()

	answers, failed, d := make(chan news[A]), make(chan error, 1), &doubt{changed: make(chan struct{}, 1)}
	var receiving sync.WaitGroup
	defer receiving.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	receiving.Go(func() { failed <- w.receive(ctx, c, answers, d) })

	var last news[A]
	var came time.Time
	var doubtDue, again <-chan time.Time
	for {
		select {
		case err := <-failed:
			return err
		case last = <-answers:
			came, doubtDue = time.Now(), nil
		case <-again:
			last.age = time.Since(came)
		case <-d.changed:
			if doubtDue == nil {
				doubtDue = time.After(doubtDelay)
			}
			continue
		case <-doubtDue:
			doubtDue = nil
			why := d.get()
			if last.answer == nil || (why == nil) == (last.doubt == nil) {
				continue
			}
			last.doubt, last.age = why, time.Since(came)
		}

		after, err := w.tell(last)
		if err != nil {
			return err
		}
		last.first, again = false, nil
		if after > 0 {
			again = time.After(after)
		}
	}
}

// receive passes on the answers of one peer after the other, until the watch has to end.
func (w watch[A]) receive(ctx context.Context, c *Client, answers chan<- news[A], d *doubt) error {
	var giveUp time.Time
	for retry := newBackoff(); ; {
		heard := false
		l, err := c.peers.pick(ctx)
		if err == nil {
			heard, err = w.receiveAt(ctx, c, l, answers, d, giveUp.IsZero())
		}
		if heard {
			retry.Reset()
			giveUp = time.Now().Add(cmp.Or(c.cfg.TTL, c.cfg.MinTTL, defaultTTL))
		}
		if errors.Is(err, errBetterPeer) {
			d.set(ErrNoPeer)
			continue
		}

		// After a failure, all clients of a peer come to the next one, which may have no room at first.
		err = c.peers.doubt(err)
		passing := errors.Is(err, ErrNoPeer) || errors.Is(err, ErrTooMany)
		if !passing || time.Now().After(giveUp) {
			return ending(ctx, err)
		}
		d.set(err)
		if !retry.Wait(ctx) {
			return ending(ctx, err)
		}
	}
}

// receiveAt passes on the answers of one stream. It reports whether there was any, and why it has ended.
// Starting says that the watch has had no answer yet.
func (w watch[A]) receiveAt(ctx context.Context, c *Client, l *link, answers chan<- news[A], d *doubt, starting bool) (heard bool, err error) {
	here, leave := context.WithCancelCause(ctx)
	defer leave(nil)
	m := &monitored{doubt: d, leave: leave}
	if starting {
		m.firstDue = time.Now().Add(failover.AttemptTime)
	}
	defer c.peers.watch(l, m)()

	s, err := w.open(here, l)
	for err == nil {
		var answer *A
		if answer, err = s.Receive(); err != nil {
			break
		}
		c.peers.accept()
		m.heard.Store(true)
		d.set(nil)
		if w.incomplete(answer) {
			l.monitor.incomplete.Store(true)
		}

		select {
		case answers <- news[A]{answer: answer, first: !heard}:
			heard = true
		case <-here.Done():
			err = here.Err()
		}
	}

	if here.Err() != nil && ctx.Err() == nil { // The monitor has ended the stream.
		return heard, context.Cause(here)
	}
	return heard, c.peers.lateRefusal(ctx, l, l.wire.Explain(ending(ctx, err)))
}
