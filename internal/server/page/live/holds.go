package live

import (
	"context"
	"time"

	"github.com/conchlock/conch/view"
)

const (
	recentTime  = 24 * time.Hour // as in conch history
	recentHolds = 10
)

// RecentHolds is the end of a lock's history.
type RecentHolds struct {
	view.Holds
	Earlier int `json:"earlier"` // how many further holds the history has within recentTime
}

func holdsOf(ctx context.Context, s Source, lock string) (RecentHolds, error) {
	past, err := s.Holds(ctx, view.HoldsQuery{Lock: lock, Since: time.Now().Add(-recentTime)})
	earlier := max(0, len(past.Holds)-recentHolds)
	past.Holds = past.Holds[earlier:]
	return RecentHolds{Holds: past, Earlier: earlier}, err
}
