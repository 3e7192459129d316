package pipe

import (
	"cmp"
	"context"
	"errors"

	"github.com/conchlock/conch/internal/cmdjob"
	"github.com/conchlock/conch/internal/jobs/reservation"
	"github.com/conchlock/conch/internal/text/leadend"
)

// These are the reasons for the end of a promise. The program has either missed a renewal, or there was none.
const (
	programLate = "its program has not renewed it in time, and may have been frozen or blocked"
	leaseLate   = "its lease was not renewed in time, so its program had to stop"
)

// whyExpired returns why the latest promise was not followed by another.
func (h *hold) whyExpired() string {
	if h.renewed != nil && !isClosed(h.renewed) {
		return leaseLate
	}
	return programLate
}

// releaseRequest ends a hold under which work may have begun.
type releaseRequest struct {
	head
	Of      uint64 `json:"of"`
	Failure string `json:"failure"`
	Lost    bool   `json:"lost"`
}

func (r *releaseRequest) begin(s *server, _ *call) (work, error) {
	h := s.holds[r.Of]
	if h == nil || !h.granted {
		return nil, errNoHold(r.Of)
	}
	delete(s.holds, r.Of)

	switch {
	case h.expiry != nil:
		return h.end(func() error { return h.expiry }), nil
	case r.Lost:
		return h.end(h.lose), nil
	case h.completed: // A success that could not be recorded must not turn into a failure.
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

	undo := func() error { return s.giveBack(h) }
	isGivenBack := h.expiry != nil && !h.begun
	if h.completed || isGivenBack {
		undo = h.unlock
	}
	return h.end(func() error {
		_ = undo() // A loss has not harmed work that has never begun.
		return nil
	}), nil
}

// end puts the last step of a hold in line. The caller holds the server's mutex, and must call the result.
func (h *hold) end(last func() error) work {
	h.ending = true
	return h.inTurn(func() (answer, error) { return answer{}, last() })
}

// endUnasked ends a hold without a request of the program, unless its end has begun. The caller holds s.mu.
func (s *server) endUnasked(h *hold, last func() error) {
	if h.ending {
		return
	}
	do := h.end(last)
	s.running.Go(func() { _, _ = do() }) // Nobody waits for an answer.
}

// release ends a hold whose program has reported no success.
func (h *hold) release(failure string) error {
	if h.held.Key() != "" {
		ctx, cancel := context.WithTimeout(context.Background(), reservation.StopTime)
		defer cancel()
		reason := errors.New(cmp.Or(failure, "its program has released the lock without a result"))
		_ = h.held.Fail(ctx, reason) // Without a record, the run counts as a failure all the same.
	}

	if h.leads && failure != "" && !isClosed(h.held.Asked()) {
		cmdjob.Explain(h.held, leadend.FunctionFailed, false)
	}
	return h.unlock()
}

// lose ends a hold whose work was cut short. A job is left without a result, so that its next run learns of that.
func (h *hold) lose() error {
	if h.held.Context().Err() == nil { // Otherwise the peer knows a better reason.
		cmdjob.Explain(h.held, h.whyExpired(), true)
	}
	return h.unlock()
}

// giveBack ends a hold under which no work has begun, if the lock was acquired at all. A job's record becomes
// what it was before.
func (s *server) giveBack(h *hold) error {
	if h.held == nil {
		return nil
	}
	if h.held.Key() == "" || h.held.Context().Err() == nil {
		cmdjob.UndoRun(h.held, h.held)
		return h.unlock()
	}

	// The job's hold has ended, so the write needs another one.
	_ = h.unlock() // This only repeats why it has ended.
	ctx, cancel := context.WithTimeout(context.Background(), reservation.StopTime)
	defer cancel()
	again, err := s.Client.Mutex(h.held.Lock()).Lock(ctx)
	if err != nil {
		return err
	}
	cmdjob.UndoRun(h.held, again)
	return again.Unlock()
}

func (h *hold) unlock() error {
	if h.timer != nil {
		h.timer.Stop()
	}
	return h.held.Unlock()
}
