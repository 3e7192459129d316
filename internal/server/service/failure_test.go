package service

import (
	"errors"
	"testing"
	"testing/synctest"

	"connectrpc.com/connect/v2"

	"github.com/conchlock/conch/internal/rpc/mux"
	"github.com/conchlock/conch/internal/virtual"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
	"github.com/conchlock/conch/proto/conch/v1/conchv1connect"
)

// A released client ends its connection at a frame that it does not know, so only a client
// that has asked for details gets them.
func TestDetailsOnlyOnRequest(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		s, wire := serveInMemory(t, join(t))
		_, err := conchv1connect.NewLocksClient(wire).KeepAlive(t.Context(), &conchv1.KeepAliveRequest{})
		if answer, ok := errors.AsType[*connect.Error](err); !ok || len(answer.Details()) != 1 {
			t.Errorf("today's client gets no detail with %v", err)
		}

		l := virtual.NewListener()
		s.Serve(l)
		conn, err := l.Dial(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		released := upgrade(t, conn)
		defer released.Close()
		err = directly(t.Context(), released, conchv1connect.LocksKeepAliveProcedure, &conchv1.KeepAliveRequest{}, &conchv1.KeepAliveResponse{})
		if f, ok := errors.AsType[*mux.Failure](err); !ok || f.Detail != "" {
			t.Errorf("a released client gets %#v", err)
		}
	})
}
