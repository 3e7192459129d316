package fencegrpc

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/url"
	"strings"
	"sync/atomic"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/conchlock/conch/fence"
	"github.com/conchlock/conch/internal/text/lockname"
)

// Call describes a call for which the server has to name the lock.
type Call struct {
	Method  string // the full name: /package.Service/Method
	Request any    // nil for streams, whose messages arrive later
}

// Server guards the methods of a gRPC server. It refuses calls with these codes:
//
//	FailedPrecondition  the token is stale; an errdetails.ErrorInfo has lock, token and highest
//	InvalidArgument     a token is missing or malformed, or belongs to another lock
//	ResourceExhausted   too many calls are waiting
//	Canceled, DeadlineExceeded  the call ended while it waited
//	Internal            the Store cannot keep tokens; the Logger has the reason
//
// With a Store, the handlers for one lock run one at a time, inside the Store's Do. A
// stream keeps all other calls for its lock waiting until it ends. This suits an
// upload. For long-lived streams, leave Store nil and call a Store's Do for each
// message, with the hold from fence.FromContext.
//
// Only the field Lock is required. Do not change the fields once an interceptor is in
// use. One Server can provide both interceptors.
type Server struct {
	// Lock returns the name of the lock that guards what a call writes. The server
	// chooses it. If guarded is false, the call needs no token, for example because it
	// only reads.
	Lock func(ctx context.Context, call Call) (lock string, guarded bool)

	// Store keeps the highest tokens. If it is nil, the handler has to check the token:
	// it gets the hold from fence.FromContext, and returns the error of, for example,
	// fence.InTx, unchanged or wrapped.
	Store fence.Store

	// Limit is the maximum number of calls in the Store or in a handler at the same
	// time. The default is fence.DefaultLimit.
	Limit int

	// Logger receives errors of the Store, at level Error. By default nothing is
	// logged.
	Logger *slog.Logger

	inside atomic.Int64
}

// Unary is a grpc.UnaryServerInterceptor. It panics if s.Lock is nil.
func (s *Server) Unary(ctx context.Context, req any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (reply any, err error) {
	call := Call{Method: info.FullMethod, Request: req}
	err = s.serve(ctx, call, func(ctx context.Context) (err error) {
		reply, err = handle(ctx, req)
		return err
	})
	return reply, err
}

// Stream is a grpc.StreamServerInterceptor. It panics if s.Lock is nil.
func (s *Server) Stream(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
	return s.serve(stream.Context(), Call{Method: info.FullMethod}, func(ctx context.Context) error {
		return handle(srv, serverStream{stream, ctx})
	})
}

type serverStream struct {
	grpc.ServerStream
	ctx context.Context
}

func (s serverStream) Context() context.Context { return s.ctx }

// serve calls handle if the call shows a hold of the lock that is not stale.
func (s *Server) serve(ctx context.Context, call Call, handle func(context.Context) error) error {
	lock, guarded := s.Lock(ctx, call)
	if !guarded {
		return handle(ctx)
	}
	holder, err := shown(ctx, lock)
	if err != nil {
		return err
	}
	ctx = holder.NewContext(ctx)
	if s.Store == nil {
		return answer(handle(ctx))
	}
	limit := cmp.Or(s.Limit, fence.DefaultLimit)
	defer s.inside.Add(-1)
	if s.inside.Add(1) > int64(limit) {
		return status.Error(codes.ResourceExhausted, "fence: too many calls are waiting; this one has not begun")
	}
	begun := false
	err = holder.Do(ctx, s.Store, func() error {
		begun = true
		return handle(ctx)
	})
	switch {
	case err == nil || begun || errors.Is(err, fence.ErrStale):
		return answer(err)
	case errors.Is(err, fence.ErrLockName):
		return status.Error(codes.InvalidArgument, err.Error())
	case ctx.Err() != nil:
		return status.FromContextError(ctx.Err()).Err()
	}
	if s.Logger != nil {
		_, token, _ := fence.FromContext(ctx)
		s.Logger.Error("the fence cannot keep a token", "lock", lock, "token", token, "error", err)
	}
	return status.Error(codes.Internal, "fence: the token cannot be checked, so the call has not begun")
}

// shown returns the hold that came with a call.
func shown(ctx context.Context, lock string) (holder fence.Holder, err error) {
	md, _ := metadata.FromIncomingContext(ctx)
	tokens, lowest, locks := md.Get(TokenKey), md.Get(LowestKey), md.Get(LockKey)
	switch {
	case len(tokens) == 0:
		return holder, status.Errorf(codes.InvalidArgument, "fence: this needs the token of a hold of lock %q, in the metadata %s", lock, TokenKey)
	case len(tokens) > 1 || len(lowest) > 1 || len(locks) > 1:
		return holder, status.Error(codes.InvalidArgument, "fence: there are several tokens or locks; send those of one hold")
	}
	holder, err = fence.ParseHolder(lock, tokens[0], strings.Join(lowest, ""))
	if err != nil {
		return holder, status.Error(codes.InvalidArgument, err.Error())
	}
	if len(locks) == 1 {
		if name, err := url.PathUnescape(locks[0]); err != nil || lockname.Normal(name) != lockname.Normal(lock) {
			return holder, status.Errorf(codes.InvalidArgument, "fence: this is guarded by lock %q, but the token belongs to another one", lock)
		}
	}
	return holder, nil
}

// answer turns the refusal of a token into the status of one, and returns other
// errors as they are.
func answer(err error) error {
	if stale, ok := errors.AsType[*fence.StaleError](err); ok {
		return refused(stale).Err()
	}
	return err
}
