package records

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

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
				active, idle := l.runner(ctx, lock)
				for _, c := range lines[lock] {
					c.Active, c.Idle = active, idle
				}
			})
		}
		all.Wait()
	}
}

// runner returns the machine of the runner that holds a lock. Idle reports that certainly none does.
func (l *listing) runner(ctx context.Context, lock string) (host string, idle bool) {
	v, err := l.Look(ctx, lock)
	seen := v.Lock(lock)
	switch h := seen.Holder; {
	case err != nil, h != nil && h.Silent:
		return "", false
	case h == nil:
		return "", v.Incomplete == "" && seen.Lent == nil
	}
	r, isRunner := cronname.ParseLabel(seen.Holder.Label)
	if !isRunner {
		return "", true
	}
	return r.Who[strings.LastIndexByte(r.Who, '@')+1:], false
}
