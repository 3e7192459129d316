package records

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/conchlock/conch/internal/jobs/runners"
	"github.com/conchlock/conch/internal/text/cronname"
	"github.com/conchlock/conch/view"
)

// addRunners names the active machine of each crontab whose lock the caller may see.
func (l *listing) addRunners(ctx context.Context, visible func(lock string) bool) {
	lines := make(map[string][]*view.Crontab) // by the crontab's lock
	for i := range l.list.Jobs {
		if c := &l.list.Jobs[i].Crontab; c.Name != "" && !c.Retired {
			lock := cronname.Lock(c.Name)
			lines[lock] = append(lines[lock], c)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	for locks := range slices.Chunk(slices.Sorted(maps.Keys(lines)), lookupBatch) {
		var all sync.WaitGroup
		for _, lock := range locks {
			if !visible(lock) || ctx.Err() != nil {
				continue
			}
			all.Go(func() {
				v, err := l.Look(ctx, lock)
				if err != nil {
					return
				}
				r := runners.Of(&v, lock)
				for _, c := range lines[lock] {
					c.Active, c.Idle = r.Active, r.Idle
				}
			})
		}
		all.Wait()
	}
}
