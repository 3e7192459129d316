package session

// The last eighth of the sessions and of the waiting requests is kept for clients that have fewer
// than smallShare of them. So one client can use most of a peer, but cannot shut others out.
const (
	keptShare  = 8
	smallShare = 16
)

// usage is what one client has at the peer. The mutex Table.mu guards it.
type usage struct {
	sessions int
	waiting  int // requests that wait, at the gate or for their lock
}

// overQuota reports whether a client that has own of the total gets no more.
func overQuota(own, total, limit int) bool {
	return own >= smallShare && total >= limit-limit/keptShare
}
