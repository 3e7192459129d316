package client

import (
	"github.com/conchlock/conch/algo"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
)

// expand returns the leases that an answer to KeepAlive stands for. Listed is the answer whose
// listing the request has named, or nil.
func expand(answer, listed *conchv1.KeepAliveResponse) map[holdID]*conchv1.Lease {
	renewal := answer.GetRenewal()
	if renewal == nil || answer.GetListing() != listed.GetListing() {
		return leasesOf(answer)
	}
	leases := leasesOf(listed)
	for id, l := range leases {
		if int(l.GetGroup()) < len(renewal.GetLengths()) {
			leases[id] = &conchv1.Lease{
				AskedNs: renewal.GetAskedNs(), Length: renewal.GetLengths()[l.GetGroup()], AskedBy: l.GetAskedBy(), AskedReason: l.GetAskedReason(),
			}
		}
	}
	return leases
}

// leasesOf indexes the leases in an answer.
func leasesOf(answer *conchv1.KeepAliveResponse) map[holdID]*conchv1.Lease {
	leases := make(map[holdID]*conchv1.Lease, len(answer.GetLeases()))
	for _, l := range answer.GetLeases() {
		leases[holdID{l.GetLock(), algo.Token(l.GetToken())}] = l
	}
	return leases
}
