package session

import "github.com/conchlock/conch/internal/hold/quota"

// usage is what one client has at the peer. The mutex Table.mu guards it.
type usage struct {
	sessions int
	requests int // granted or not
	waiting  int // requests that wait, at the gate or for their lock
}

// overQuota reports whether a client that has own of the total gets no more. The last eighth of the
// sessions and of the waiting requests is kept for clients that have few.
func overQuota(own, total, limit int) bool {
	return quota.Limit{Max: limit, Kept: limit / 8}.Exceeded(own, total)
}
