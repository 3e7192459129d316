package service

import (
	"errors"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/server/session"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

func encodeLease(l session.Lease) *conchv1.Lease {
	lease := &conchv1.Lease{
		Lock: l.Lock, Token: uint64(l.Token), AskedBy: l.AskedBy, AskedReason: l.AskedReason,
		AskedNs: l.Asked, Length: durationpb.New(l.Length), Group: l.Group,
	}
	if l.Lowest != l.Token {
		lease.Lowest = uint64(l.Lowest)
	}
	return lease
}

func encodeReport(r session.Report) *conchv1.KeepAliveResponse {
	answer := &conchv1.KeepAliveResponse{Listing: r.Listing, Stopping: r.Stopping, PeersTtl: durationpb.New(r.PeersTTL)}
	for _, l := range r.Leases {
		answer.Leases = append(answer.Leases, encodeLease(l))
	}
	for _, e := range r.Ended {
		answer.Ended = append(answer.Ended, &conchv1.Ended{
			Lock: e.Lock, Token: uint64(e.Token), AskedBy: e.AskedBy, AskedReason: e.AskedReason,
			Reason: e.Cause.Error(), LetGo: errors.Is(e.Cause, fault.ErrLetGo),
		})
	}
	if r.Renewal != nil {
		answer.Renewal = &conchv1.Renewal{AskedNs: r.Renewal.Asked}
		for _, length := range r.Renewal.Lengths {
			answer.Renewal.Lengths = append(answer.Renewal.Lengths, durationpb.New(length))
		}
	}
	return answer
}

// encodeGrace leaves out a grace of 0.
func encodeGrace(grace time.Duration) *durationpb.Duration {
	if grace == 0 {
		return nil
	}
	return durationpb.New(grace)
}
