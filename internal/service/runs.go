package service

import (
	"cmp"
	"context"
	"errors"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/conchlock/conch/internal/memo"
	"github.com/conchlock/conch/internal/period"
	"github.com/conchlock/conch/internal/session"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// readRun returns the run of a request, with the present time if it has none.
func readRun(r *conchv1.Run) (memo.Run, error) {
	key, err := memo.Key(r.GetKey())
	if err != nil {
		return memo.Run{}, invalid("run: %v", err)
	}
	r = proto.CloneOf(r)
	r.Key = key
	said, err := memo.FromMessage(&conchv1.Memo{Runs: []*conchv1.Run{r}})
	if err != nil {
		return memo.Run{}, invalid("run: %v", err)
	}
	run := said.Runs()[0]
	if r.GetAt() == nil {
		run.At = time.Now()
	}
	return run, nil
}

// runToBegin returns the run that a request names by its key or its schedule. It begins now.
func runToBegin(r *conchv1.BeginRequest) (memo.Run, error) {
	said := proto.CloneOf(cmp.Or(r.GetRun(), new(conchv1.Run)))
	switch {
	case r.GetEvery() != "" && said.GetKey() != "":
		return memo.Run{}, invalid("every and run.key contradict each other: use only one")
	case r.GetEvery() != "":
		s, err := period.New(r.GetEvery(), r.GetZone(), r.GetOffset().AsDuration())
		if err != nil {
			return memo.Run{}, invalid("every: %v", err)
		}
		started := time.Now()
		if said.GetAt() != nil {
			started = said.GetAt().AsTime()
		}
		said.Key = s.At(started).Key()
	case r.GetZone() != "" || r.GetOffset() != nil:
		return memo.Run{}, invalid("zone and offset describe the periods of every, and every is missing")
	}
	run, err := readRun(said)
	run.At, run.Took = time.Now(), 0
	return run, err
}

// Begin implements conchv1connect.LocksHandler.
func (l *locks) Begin(ctx context.Context, r *conchv1.BeginRequest) (*conchv1.BeginResponse, error) {
	run, err := runToBegin(r)
	if err != nil {
		return nil, err
	}
	var v memo.Verdict
	err = l.withHold(ctx, r, func(ctx context.Context, h session.Hold) error {
		run.By = cmp.Or(run.By, h.Label())
		m, err := h.Recall(ctx)
		if err != nil {
			return err
		}
		if v = m.Check(run); v.Done != "" {
			return nil
		}
		return h.Remember(ctx, func(m *memo.Memo) (err error) {
			v, err = m.Begin(run, h.Token())
			return err
		})
	})
	return &conchv1.BeginResponse{Key: run.Key, Done: v.Done, Warnings: v.Warnings}, err
}

// Fail implements conchv1connect.LocksHandler.
func (l *locks) Fail(ctx context.Context, r *conchv1.FailRequest) (*conchv1.FailResponse, error) {
	err := l.withHold(ctx, r, func(ctx context.Context, h session.Hold) error {
		return h.Remember(ctx, func(m *memo.Memo) error {
			return m.Fail(h.Token(), time.Now(), int(r.GetExitCode()), r.GetError())
		})
	})
	if errors.Is(err, memo.ErrNotBegun) {
		return nil, invalid("%v", memo.ErrNotBegun)
	}
	return &conchv1.FailResponse{}, err
}

// Complete implements conchv1connect.LocksHandler.
func (l *locks) Complete(ctx context.Context, r *conchv1.CompleteRequest) (*conchv1.CompleteResponse, error) {
	run, err := readRun(r.GetRun())
	if err != nil {
		return nil, err
	}
	err = l.withHold(ctx, r, func(ctx context.Context, h session.Hold) error {
		run.By = cmp.Or(run.By, h.Label())
		return h.Remember(ctx, func(m *memo.Memo) error { return m.Complete(run, h.Token(), time.Now()) })
	})
	return &conchv1.CompleteResponse{}, err
}
