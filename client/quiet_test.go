package client

import (
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/clock"
	"github.com/conchlock/conch/internal/lease"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// A hold that was lost, and that its holder has not given back yet, asks for no more time:
// signs of life are as rare as without it.
func TestLostHoldIsQuiet(t *testing.T) {
	t.Parallel()
	s := newSession(&Client{ctx: t.Context(), clock: clock.Now}, nil, &conchv1.OpenResponse{Ttl: durationpb.New(time.Minute)})
	h := &hold{leg: &leg{s: s}, due: clock.Now()}
	lease.NewGuard(clock.Now, nil).Init(&h.Lease, h, nil)
	h.End(conch.ErrLost)
	s.holds[h] = true
	if next, _ := s.next(); next < s.ttl/4 {
		t.Errorf("the next sign of life is due in %v, and the session lasts for %v", next, s.ttl)
	}
}
