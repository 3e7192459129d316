package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
	"unicode"

	"connectrpc.com/connect/v2"
	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/env"
	"github.com/conchlock/conch/internal/fault"
	"github.com/conchlock/conch/internal/locker"
	"github.com/conchlock/conch/internal/rules"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// locks gives locks to clients. It implements conchv1connect.LocksHandler.
type locks struct {
	sessions *sessions
	done     <-chan struct{} // closed when the server ends
}

// refuse turns an error into an answer with a code and a detail. Released clients read the
// message, so its form must stay.
func refuse(err error) error {
	if _, known := errors.AsType[*connect.Error](err); known || err == nil {
		return err
	}
	if e, ok := errors.AsType[*conch.LockError](err); ok {
		return fault.Encode(err, e.Lock, e.Err.Error())
	}
	if e, ok := errors.AsType[*noSession](err); ok {
		return fault.Encode(err, "", "the session with the peer "+e.fate())
	}
	return fault.Encode(err, "", "")
}

func invalid(format string, args ...any) error {
	return connect.NewError(connect.CodeInvalidArgument, fmt.Sprintf(format, args...))
}

// checkText finds what is wrong with a text for people.
func checkText(what, text string) error {
	if err := algo.CheckText(what, text); err != nil {
		return invalid("%v", err)
	}
	return nil
}

// printable returns a label as it can be shown in one line: it is often made from a command
// or a file, and a line end in it is no reason to give no lock.
func printable(label string) string {
	return strings.TrimSpace(strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, label))
}

// Open implements conchv1connect.LocksHandler.
func (l *locks) Open(ctx context.Context, r *conchv1.OpenRequest) (*conchv1.OpenResponse, error) {
	ttl := ttlDefault
	if r.GetTtl() != nil {
		ttl = r.GetTtl().AsDuration()
	}
	if ttl < ttlMin || ttl > ttlMax {
		return nil, invalid("ttl %s: use %s to %s", ttl, ttlMin, ttlMax)
	}
	label := printable(r.GetLabel())
	if err := checkText("label", label); err != nil {
		return nil, err
	}
	if err := l.sessions.access.checkNamed(ctx); err != nil {
		return nil, err
	}
	s, err := l.sessions.open(ctx, ttl, label)
	if err != nil {
		return nil, refuse(err)
	}
	l.sessions.mu.Lock()
	// Older versions of package client are punctual without saying so. Nothing else names its
	// process over an upgraded connection.
	s.punctual = r.GetPunctual() || connOf(ctx).upgrade != 0 && r.GetProcess() != ""
	s.moves = r.GetMoves()
	l.sessions.mu.Unlock()
	s.bind(connOf(ctx).Conn, r.GetProcess(), r.GetAlone())
	answer := &conchv1.OpenResponse{Session: s.id, Ttl: durationpb.New(s.ttl), Grace: s.grace()}
	if r.GetMoves() {
		answer.Roll = shortRoll(l.sessions.peer)
	}
	return answer, nil
}

// KeepAlive implements conchv1connect.LocksHandler.
func (l *locks) KeepAlive(ctx context.Context, r *conchv1.KeepAliveRequest) (*conchv1.KeepAliveResponse, error) {
	s, err := l.sessions.find(ctx, r.GetSession(), r.GetAskedNs())
	if err != nil {
		return nil, refuse(err)
	}
	if wait := r.GetWait().AsDuration(); wait > 0 {
		s.awaitNews(ctx, wait, l.done)
		if r.GetListing() != 0 {
			s.awaitRound()
		}
	}
	ttl := s.pace()
	leases, ended := s.leases()
	answer := &conchv1.KeepAliveResponse{Leases: leases, Ended: ended, Stopping: l.sessions.isClosed(), PeersTtl: durationpb.New(ttl), ClusterId: env.Open(l.sessions.peer).Node.ClusterID()}
	answer.Grace = s.grace()
	s.abridge(answer, r.GetListing())
	return answer, nil
}

// Close implements conchv1connect.LocksHandler.
func (l *locks) Close(ctx context.Context, r *conchv1.CloseRequest) (*conchv1.CloseResponse, error) {
	if s, err := l.sessions.lookup(ctx, r.GetSession(), 0); err == nil {
		s.end(false)
	}
	return &conchv1.CloseResponse{}, nil // one that has ended before is closed
}

// Acquire implements conchv1connect.LocksHandler.
func (l *locks) Acquire(ctx context.Context, r *conchv1.AcquireRequest) (*conchv1.AcquireResponse, error) {
	return awaitAnswer(ctx, func(answer func(*conchv1.AcquireResponse, error)) func(error) { return l.acquire(ctx, r, answer) })
}

// awaitAnswer begins a call and waits for its answer. It leaves the call when ctx ends.
func awaitAnswer(ctx context.Context, begin func(answer func(*conchv1.AcquireResponse, error)) (leave func(error))) (*conchv1.AcquireResponse, error) {
	type outcome struct {
		answer *conchv1.AcquireResponse
		err    error
	}
	answered := make(chan outcome, 1)
	leave := begin(func(answer *conchv1.AcquireResponse, err error) { answered <- outcome{answer, err} })
	defer context.AfterFunc(ctx, func() { leave(context.Cause(ctx)) })()
	o := <-answered
	return o.answer, o.err
}

// acquire is Acquire without a goroutine that waits: it calls answer once, now or later.
// Whoever does not wait any more calls leave, which may be too late.
func (l *locks) acquire(ctx context.Context, r *conchv1.AcquireRequest, answer func(*conchv1.AcquireResponse, error)) (leave func(why error)) {
	c, err := l.wish(ctx, r)
	if err != nil {
		answer(nil, refuse(err))
		return func(error) {}
	}
	c.answer = answer
	var limit *time.Duration
	if r.GetWait() != nil && !(c.w.options.Try && noWait(r)) { // a try ends by itself
		limit = new(r.GetWait().AsDuration())
	}
	c.await(limit)
	return c.leave
}

// noWait says that a lock is wanted only if it is free. That is a try, since to find out takes
// a moment.
func noWait(r *conchv1.AcquireRequest) bool {
	return r.GetWait() != nil && r.GetWait().AsDuration() == 0
}

// wish begins a call about a wish.
func (l *locks) wish(ctx context.Context, r *conchv1.AcquireRequest) (*call, error) {
	lock, err := checkAcquire(r)
	if err != nil {
		return nil, err
	}
	share, err := shareOf(r.GetShare())
	if err != nil {
		return nil, err
	}
	s, err := l.sessions.find(ctx, r.GetSession(), r.GetAskedNs())
	if err != nil {
		return nil, err
	}
	label := cmp.Or(printable(r.GetLabel()), s.label)
	return s.call(ask{
		id: r.GetRequestId(), lock: lock, typed: r.GetLock(), asked: r.GetAskedNs(),
		options: locker.Request{Share: share, Label: label, Trace: r.GetTrace(), Leads: r.GetLeads(), Try: r.GetTry() || noWait(r)},
	})
}

// call begins a call about a request, if the program may take the lock.
func (s *session) call(r ask) (*call, error) {
	r.denied = !s.all.access.allows(s.owner, rules.Take, r.lock)
	w, err := s.want(r)
	switch {
	case errors.Is(err, errDenied):
		return nil, s.all.access.refused(s.owner, rules.Take, r.lock)
	case err != nil:
		return nil, err
	}
	return &call{s: s, w: w}, nil
}

// checkAcquire finds what is wrong with a request, and returns the lock's name.
func checkAcquire(r *conchv1.AcquireRequest) (lock string, err error) {
	if err := checkID(r.GetRequestId()); err != nil {
		return "", err
	}
	if r.GetWait() != nil && r.GetWait().AsDuration() < 0 {
		return "", invalid("wait %s: it cannot be negative; without it the request waits forever", r.GetWait().AsDuration().Round(time.Millisecond))
	}
	if lock, err = algo.LockName(r.GetLock()); err != nil {
		return "", invalid("%v", err)
	}
	return lock, cmp.Or(checkText("label", printable(r.GetLabel())), checkText("trace", r.GetTrace()))
}

func checkID(id string) error {
	if id == "" || len(id) > maxRequestID {
		return invalid("request_id has %d bytes: use 1 to %d, new for each request", len(id), maxRequestID)
	}
	return nil
}

// Cancel implements conchv1connect.LocksHandler.
func (l *locks) Cancel(ctx context.Context, r *conchv1.CancelRequest) (*conchv1.CancelResponse, error) {
	if err := checkID(r.GetRequestId()); err != nil { // it is remembered
		return nil, err
	}
	s, err := l.sessions.lookup(ctx, r.GetSession(), 0)
	if err != nil {
		return nil, refuse(err)
	}
	wait := s.cancelWish(r.GetRequestId(), r.GetLost())
	return &conchv1.CancelResponse{WaitsFor: wait.Peers, Waiting: wait.Text}, nil
}

// Release implements conchv1connect.LocksHandler.
func (l *locks) Release(ctx context.Context, r *conchv1.ReleaseRequest) (*conchv1.ReleaseResponse, error) {
	s, err := l.sessions.lookup(ctx, r.GetSession(), 0)
	if err != nil {
		return nil, refuse(err)
	}
	lock, err := algo.LockName(r.GetLock())
	if err != nil {
		return &conchv1.ReleaseResponse{Ended: true}, nil // nobody can have it
	}
	return s.release(lock, algo.Token(r.GetToken()), r.GetLost()), nil
}
