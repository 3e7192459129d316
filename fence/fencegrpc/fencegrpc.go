// Package fencegrpc sends and checks fencing tokens over gRPC. The client interceptors
// send the hold that a call's context carries, and the server interceptors check its
// token. It is separate from package fence so that programs without gRPC need not
// import it.
//
//	conn, err := grpc.NewClient(target,
//		grpc.WithUnaryInterceptor(fencegrpc.UnaryClient),
//		grpc.WithStreamInterceptor(fencegrpc.StreamClient))
//	...
//	_, err = client.Write(fence.With(hold).NewContext(ctx), request)
//	if errors.Is(err, fence.ErrStale) { ... }
//
// As with fence.HTTP, requests for one lock are served one at a time, and the sender of
// a token is trusted. The documentation of fence.HTTP has the details.
package fencegrpc

import (
	"context"
	"net/url"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"github.com/conchlock/conch/fence"
)

// Metadata keys. LowestKey is only sent for holds that share a lock. Lock names are escaped
// as in a URL path.
const (
	TokenKey  = "conch-token"
	LowestKey = "conch-lowest"
	LockKey   = "conch-lock"
)

// The reason and domain in the errdetails.ErrorInfo of a refused token. Its metadata
// has the keys lock, token and highest.
const (
	Reason = "STALE_TOKEN"
	Domain = "conch"
)

// refused is the status of a stale token.
func refused(stale *fence.StaleError) *status.Status {
	s := status.New(codes.FailedPrecondition, stale.Error())
	detailed, err := s.WithDetails(&errdetails.ErrorInfo{Reason: Reason, Domain: Domain, Metadata: map[string]string{
		"lock": stale.Lock, "token": stale.Token.String(), "highest": stale.Highest.String(),
	}})
	if err != nil {
		return s // the text has it all
	}
	return detailed
}

// staleError is a refusal as the client sees it: a status, and a *StaleError.
type staleError struct {
	*fence.StaleError
	status *status.Status
}

func (e *staleError) Unwrap() error              { return e.StaleError }
func (e *staleError) GRPCStatus() *status.Status { return e.status }

// received makes a *fence.StaleError of a status that is one, and leaves other
// errors as they are.
func received(err error) error {
	s, ok := status.FromError(err)
	if !ok || s.Code() != codes.FailedPrecondition {
		return err
	}
	for _, detail := range s.Details() {
		info, ok := detail.(*errdetails.ErrorInfo)
		if !ok || info.GetReason() != Reason || info.GetDomain() != Domain {
			continue
		}
		token, err1 := fence.ParseToken(info.GetMetadata()["token"])
		highest, err2 := fence.ParseToken(info.GetMetadata()["highest"])
		if err1 == nil && err2 == nil {
			return &staleError{&fence.StaleError{Lock: info.GetMetadata()["lock"], Token: token, Highest: highest}, s}
		}
	}
	return err
}

// outgoing puts the hold of the context into the metadata. In place of what is
// there: a server that calls another one shows its own hold.
func outgoing(ctx context.Context) context.Context {
	lock, token, ok := fence.FromContext(ctx)
	if !ok {
		return ctx
	}
	md, _ := metadata.FromOutgoingContext(ctx)
	md = md.Copy() // never nil
	md.Set(TokenKey, token.String())
	md.Set(LockKey, url.PathEscape(lock))
	md.Delete(LowestKey)
	if lowest := fence.Lowest(ctx, lock, token); lowest != token {
		md.Set(LowestKey, lowest.String())
	}
	return metadata.NewOutgoingContext(ctx, md)
}

// UnaryClient is a grpc.UnaryClientInterceptor. If the context of a call carries a hold
// (see fence.NewContext), it sends the hold with the call. If the server refuses the
// token, errors.As finds a *fence.StaleError in the returned error, and
// status.FromError finds the gRPC status.
func UnaryClient(ctx context.Context, method string, req, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, opts ...grpc.CallOption) error {
	return received(invoke(outgoing(ctx), method, req, reply, cc, opts...))
}

// StreamClient is a grpc.StreamClientInterceptor that does the same for streams. If the
// server refuses the token, RecvMsg returns the error.
func StreamClient(ctx context.Context, desc *grpc.StreamDesc, cc *grpc.ClientConn, method string, streamer grpc.Streamer, opts ...grpc.CallOption) (grpc.ClientStream, error) {
	s, err := streamer(outgoing(ctx), desc, cc, method, opts...)
	if err != nil {
		return nil, received(err)
	}
	return clientStream{s}, nil
}

type clientStream struct{ grpc.ClientStream }

func (s clientStream) RecvMsg(m any) error {
	return received(s.ClientStream.RecvMsg(m))
}
