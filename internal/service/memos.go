package service

import (
	"bytes"
	"context"
	"errors"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/fault"
	"github.com/conchlock/conch/internal/memo"
	"github.com/conchlock/conch/internal/mux"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
	"github.com/conchlock/conch/proto/conch/v1/conchv1connect"
)

// aboutHold is a request about a hold of a session.
type aboutHold interface {
	GetSession() string
	GetLock() string
	GetToken() uint64
}

// waitingRequest is one that may wait for other peers, and says for how long.
type waitingRequest interface{ GetWait() *durationpb.Duration }

// withHold calls f for a hold of a session, with its wish. If that fails because the hold has
// ended, the error says so.
func (l *locks) withHold(ctx context.Context, r aboutHold, f func(ctx context.Context, w *wish) error) error {
	if w, waits := r.(waitingRequest); waits && w.GetWait() != nil {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, w.GetWait().AsDuration())
		defer cancel()
	}
	_, w, err := l.held(ctx, r, 0)
	if err != nil {
		return err
	}
	return refuse(w.explain(f(ctx, w)))
}

// held finds the hold that a call is about.
func (l *locks) held(ctx context.Context, r aboutHold, asked int64) (*session, *wish, error) {
	s, err := l.sessions.find(ctx, r.GetSession(), asked)
	if err != nil {
		return nil, nil, refuse(err)
	}
	lock, err := algo.LockName(r.GetLock())
	if err != nil {
		return nil, nil, invalid("%v", err)
	}
	s.all.mu.Lock()
	w := s.wishOf(lock, algo.Token(r.GetToken()))
	s.all.mu.Unlock()
	if w == nil {
		return nil, nil, refuse(fault.Errorf(fault.ErrLost, "the session does not hold lock %q with token %d, or not any more", lock, r.GetToken()))
	}
	return s, w, nil
}

// explain replaces the error of a call, which may be nil, if the hold has ended here.
func (w *wish) explain(err error) error {
	switch cause := w.hold.Err(); {
	case err == nil || cause == nil:
		return err
	case errors.Is(cause, fault.ErrLetGo):
		return cause
	default:
		return fault.Errorf(fault.ErrLost, "lock %q is not held any more: %v", w.lock, cause)
	}
}

// remember changes what the lock remembers, unless the call comes too late. It checks that
// during the caller's turn, so no other change can come between the check and the write.
func (w *wish) remember(ctx context.Context, sequence uint64, change func(*memo.Memo) error) error {
	return w.hold.Remember(ctx, func(m *memo.Memo) error {
		w.order.Lock()
		defer w.order.Unlock()
		if err := w.order.admit(ctx, sequence); err != nil {
			return err
		}
		return change(m)
	})
}

// Recall implements conchv1connect.LocksHandler.
func (l *locks) Recall(ctx context.Context, r *conchv1.RecallRequest) (*conchv1.RecallResponse, error) {
	answer := &conchv1.RecallResponse{}
	err := l.withHold(ctx, r, func(ctx context.Context, w *wish) error {
		m, err := w.hold.Recall(ctx)
		if err == nil {
			answer.Memo, answer.Volatile = m.Message(), m.Volatile
		}
		if err == nil && r.GetDigest() {
			answer.Digest = m.Digest()
		}
		return err
	})
	return answer, err
}

// SetNote implements conchv1connect.LocksHandler.
func (l *locks) SetNote(ctx context.Context, r *conchv1.SetNoteRequest) (*conchv1.SetNoteResponse, error) {
	if err := memo.CheckNote(r.GetNote()); err != nil {
		return nil, invalid("%v", err)
	}
	err := l.withHold(ctx, r, func(ctx context.Context, w *wish) error {
		return w.remember(ctx, r.GetSequence(), func(m *memo.Memo) error { return m.SetNote(r.GetNote(), w.hold.Token()) })
	})
	return &conchv1.SetNoteResponse{}, err
}

// Remember implements conchv1connect.LocksHandler.
func (l *locks) Remember(ctx context.Context, r *conchv1.RememberRequest) (*conchv1.RememberResponse, error) {
	next, err := memo.FromMessage(r.GetMemo())
	if err != nil {
		return nil, invalid("%v", err)
	}
	answer := &conchv1.RememberResponse{}
	err = l.withHold(ctx, r, func(ctx context.Context, w *wish) error {
		err := w.remember(ctx, r.GetSequence(), func(m *memo.Memo) error {
			if len(r.GetDigest()) > 0 && !bytes.Equal(r.GetDigest(), m.Digest()) && !bytes.Equal(next.Digest(), m.Digest()) {
				return memo.ErrStale
			}
			m.Replace(next)
			return nil
		})
		if answer.Stale = errors.Is(err, memo.ErrStale); answer.GetStale() {
			return nil
		}
		return err
	})
	return answer, err
}

// waiting lists the unary calls that may wait for other peers.
func (l *locks) waiting() map[string]handler {
	return map[string]handler{
		conchv1connect.LocksRecallProcedure:   unary[conchv1.RecallRequest](l.Recall),
		conchv1connect.LocksSetNoteProcedure:  unary[conchv1.SetNoteRequest](l.SetNote),
		conchv1connect.LocksBeginProcedure:    unary[conchv1.BeginRequest](l.Begin),
		conchv1connect.LocksFailProcedure:     unary[conchv1.FailRequest](l.Fail),
		conchv1connect.LocksCompleteProcedure: unary[conchv1.CompleteRequest](l.Complete),
		conchv1connect.LocksRememberProcedure: unary[conchv1.RememberRequest](l.Remember),
		conchv1connect.LocksTicketProcedure:   unary[conchv1.TicketRequest](l.Ticket),
		conchv1connect.LocksResumeProcedure:   unary[conchv1.ResumeRequest](l.Resume),
	}
}

// wait answers a call that may wait for other peers, without holding up those that come by
// the same connection.
func (d *direct) wait(c *mux.Call, handle handler, request []byte) {
	if c.Waits > maxLasting {
		fail(c, refuse(errManyCalls))
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closing.Err() != nil {
		fail(c, refuse(fault.ErrClosed))
		return
	}
	ctx, cancel := context.WithCancel(c.Context())
	c.Gone(cancel)
	request = bytes.Clone(request)
	d.answering.Go(func() {
		defer cancel()
		defer context.AfterFunc(d.closing, cancel)()
		answer, err := handle(ctx, request)
		if err != nil && d.closing.Err() != nil {
			err = refuse(fault.ErrClosed)
		}
		respond(c, answer, err)
	})
}
