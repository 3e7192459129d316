package client

import (
	"context"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/clock"
	"github.com/conchlock/conch/internal/lease"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// An answer of the old peer that is read after a move neither extends nor ends the hold.
func TestEarlierLegIsIgnored(t *testing.T) {
	c := &Client{ctx: t.Context(), clock: clock.Now}
	s := newSession(c, nil, &conchv1.OpenResponse{Ttl: durationpb.New(time.Hour)})
	old := &leg{s: s}
	h := &hold{c: c, leg: old}
	lease.NewGuard(clock.Now, nil).Init(&h.Lease, h, nil)
	defer func() { _ = h.Drop(context.Canceled) }()
	deadline := clock.Now().Add(algo.Duration(time.Hour))
	h.extend(deadline)
	h.moveTo(s)
	h.accept(old, &conchv1.Lease{AskedNs: int64(deadline), Length: durationpb.New(time.Hour)})
	h.strand(old, conch.ErrLost)
	if h.Until() != deadline || h.Err() != nil {
		t.Errorf("the deadline has moved by %v, and the hold has ended with %v", h.Until().Sub(deadline), h.Err())
	}
}
