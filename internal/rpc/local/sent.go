package local

import (
	"context"
	"net/http/httptrace"

	"github.com/conchlock/conch/internal/rpc/mux"
)

// WhenSent returns a context with which each call of a Wire calls f once its request is written. A peer
// handles the requests on an upgraded connection in that order. With standard gRPC, it may not.
func WhenSent(ctx context.Context, f func()) context.Context {
	trace := &httptrace.ClientTrace{WroteRequest: func(httptrace.WroteRequestInfo) { f() }}
	return mux.WhenSent(httptrace.WithClientTrace(ctx, trace), f)
}
