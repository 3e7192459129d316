package client

import (
	"context"
	"fmt"
	"time"

	"connectrpc.com/connect/v2"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/fault"
	"github.com/conchlock/conch/internal/local"
	"github.com/conchlock/conch/internal/memo"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// Recall implements locker.Hold.
func (h *hold) Recall(ctx context.Context) (m *memo.Memo, err error) {
	err = h.call(ctx, conch.ErrNotesUnsupported, func(ctx context.Context) error {
		answer, err := h.s.c.calls.Recall(ctx, &conchv1.RecallRequest{Session: h.s.id, Lock: h.lock, Token: uint64(h.token), Wait: waits(ctx)})
		if err == nil {
			m, err = memo.FromMessage(answer.GetMemo())
		}
		return err
	})
	return m, err
}

// Remember implements locker.Hold.
func (h *hold) Remember(ctx context.Context, change func(*memo.Memo) error) error {
	return memo.Access{Recall: h.Recall, Keep: h.keep, Turn: h.Turn()}.Change(ctx, change)
}

func (h *hold) keep(ctx context.Context, m *memo.Memo) error {
	return h.call(ctx, conch.ErrNotesUnsupported, func(ctx context.Context) error {
		_, err := h.s.c.calls.Remember(ctx, &conchv1.RememberRequest{
			Session: h.s.id, Lock: h.lock, Token: uint64(h.token), Memo: m.Message(), Wait: waits(ctx), Sequence: h.sequence.Add(1),
		})
		return err
	})
}

// waits returns how long the peer may take: a little less than ctx allows, so that it can say
// for whom it has waited.
func waits(ctx context.Context) *durationpb.Duration {
	if until, limited := ctx.Deadline(); limited {
		return durationpb.New(max(0, time.Until(until)*9/10))
	}
	return nil
}

// call makes a call that may be repeated, until it succeeds or the hold has ended. If the
// peer cannot do what is asked, the error wraps unsupported.
func (h *hold) call(ctx context.Context, unsupported error, do func(context.Context) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	defer h.Tie(cancel)()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	for retry := newBackoff(); ; {
		err := do(ctx)
		if err == nil {
			return nil
		}
		h.s.notice(err)
		switch code, text := local.Answer(err); {
		case h.Err() != nil:
			return h.Err()
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case code == connect.CodeUnimplemented: // An older peer may not even know the call.
			return fault.Errorf(unsupported, "%v", h.s.c.explain(err))
		case code == connect.CodeFailedPrecondition:
			_ = h.s.refresh(ctx) // If it succeeds, the hold also learns who has ended it.
			h.End(fmt.Errorf("%w: %s", conch.ErrLost, text))
			return h.Err()
		case code == connect.CodeAborted: // A later call has overtaken it, so it needs a new number.
		case !temporary(err):
			return h.s.c.explain(err)
		}
		if !retry.Wait(ctx) {
			return cause(ctx, h.s.c.wire.Explain(err))
		}
	}
}
