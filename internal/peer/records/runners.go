package records

import (
	"context"

	"github.com/conchlock/conch/internal/jobs/runners"
	"github.com/conchlock/conch/internal/text/cronname"
	"github.com/conchlock/conch/view"
)

// addRunners names the active machine of each crontab whose lock the caller may see.
func (l *listing) addRunners(ctx context.Context, visible func(lock string) bool) {
	var lines []*view.Crontab
	var names []string
	for i := range l.list.Jobs {
		c := &l.list.Jobs[i].Crontab
		if c.Name != "" && !c.Retired && visible(cronname.Lock(c.Name)) {
			lines, names = append(lines, c), append(names, c.Name)
		}
	}

	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	found := runners.LookUp(ctx, l.Look, names)
	for _, c := range lines {
		c.Active, c.Idle = found[c.Name].Active, found[c.Name].Idle
	}
}
