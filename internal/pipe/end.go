package pipe

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/conchlock/conch/internal/cmdjob"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/text/leadend"
)

// releaseRequest ends a hold under which work may have begun.
type releaseRequest struct {
	head
	Of      uint64  `json:"of"`
	Failure *string `json:"failure"`
	Lost    bool    `json:"lost"`
}

func (r *releaseRequest) begin(s *server, _ *call) (work, error) {
	h := s.holds[r.Of]
	if h == nil || h.stage == waiting {
		return nil, errNoHold(r.Of)
	}
	delete(s.holds, r.Of)

	switch why := h.whyExpired(); {
	case h.expiry != nil:
		return h.end(func() error { return h.expiry }), nil
	case r.Lost:
		return h.end(func() error { return h.lose(why) }), nil
	case h.stage == completed: // A success that could not be recorded must not turn into a failure.
		return h.end(h.unlock), nil
	}
	return h.end(func() error { return h.release(r.Failure) }), nil
}

// cancelRequest ends a call, and undoes an acquire under which no work has begun.
type cancelRequest struct {
	head
	Of uint64 `json:"of"`
}

func (r *cancelRequest) begin(s *server, _ *call) (work, error) {
	if r.Of == 0 {
		return nil, invalid(`cancel needs "of", the id of a call`)
	}
	if c := s.calls[r.Of]; c != nil {
		c.cancel(errCanceled)
	}

	h := s.holds[r.Of]
	if h == nil { // The answer may have crossed this request.
		return func() (answer, error) { return answer{}, nil }, nil
	}
	delete(s.holds, r.Of)

	returnsAttempt := h.stage != completed
	return h.end(func() error { return s.giveBack(h, returnsAttempt) }), nil
}

// end puts the last step of a hold in line. The caller holds the server's mutex, and must call the result.
func (h *hold) end(last func() error) work {
	h.ending = true
	return h.inTurn(func() (answer, error) { return answer{}, last() })
}

// endUnasked is end without a request of the program. The caller holds the server's mutex.
func (h *hold) endUnasked(last func() error) {
	do := h.end(last)
	go func() { _, _ = do() }() // Nobody waits for an answer.
}

// release ends a hold whose program has reported no success. The failure may be nil.
func (h *hold) release(failure *string) error {
	if h.held.Key() != "" {
		reason := "its program has released the lock without a call of complete"
		if failure != nil {
			reason = *failure
		}
		ctx, cancel := context.WithTimeout(context.Background(), reservation.StopTime)
		defer cancel()
		_ = h.held.Fail(ctx, errors.New(reason)) // Without a record, the run counts as a failure all the same.
	}

	if h.leads && failure != nil && !isClosed(h.held.Asked()) {
		cmdjob.Explain(h.held, leadend.FunctionFailed, false)
	}
	return h.unlock()
}

// lose ends a hold whose work was cut short. A job is left without a result, so that its next run learns of that.
func (h *hold) lose(why string) error {
	if h.held.Context().Err() == nil { // Otherwise the peer knows a better reason.
		cmdjob.Explain(h.held, why, true)
	}
	return h.unlock()
}

func (h *hold) unlock() error {
	if h.timer != nil {
		h.timer.Stop()
	}
	return h.held.Unlock()
}

// giveBack ends a hold under which no work has begun, if the lock was acquired at all. It fails only if a job
// does not get its attempt back, and may then be repeated.
func (s *server) giveBack(h *hold, returnsAttempt bool) error {
	if h.held == nil {
		return nil
	}

	owesAttempt := returnsAttempt && h.held.Key() != "" && !h.undone
	if owesAttempt && h.held.Context().Err() == nil {
		h.undone = cmdjob.UndoRun(h.held)
	}
	_ = h.unlock() // A loss has not harmed work that has never begun.
	if !owesAttempt || h.undone {
		return nil
	}

	ctx, cancel := context.WithTimeout(context.Background(), reservation.StopTime)
	defer cancel()
	err := cmdjob.UndoRunLate(ctx, s.Client.Mutex(h.held.Lock()), h.held)
	if err != nil {
		err = fmt.Errorf("lock %q: the run of %q has not begun, but may keep its attempt: %s", h.held.Lock(), h.held.Key(), messageOf(err))
		slog.Warn("conch: " + err.Error())
	}
	h.undone = err == nil
	return err
}
