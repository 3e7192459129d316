package gate

import "github.com/conchlock/conch/internal/hold/quota"

// Limited replaces the limit on reservations.
func (g *Gate) Limited(limit quota.Limit) *Gate {
	g.room.limit = limit
	return g
}

var ErrUnread = errUnread

const MaxRemoving, MaxBehind = maxRemoving, maxBehind
