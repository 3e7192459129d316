package live

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/conchlock/conch/internal/health/problems"
	"github.com/conchlock/conch/internal/jobs/runners"
	"github.com/conchlock/conch/internal/text/cronname"
	"github.com/conchlock/conch/internal/text/labelparts"
	"github.com/conchlock/conch/internal/text/lockname"
	"github.com/conchlock/conch/view"
)

// maxLeaders is how many leaders are looked up one by one.
const maxLeaders = 128

// Locks is a view as the page shows it.
type Locks struct {
	view.View
	Own map[string]OwnLock `json:"own,omitempty"` // by name
}

// OwnLock describes a lock that Conch takes for itself.
type OwnLock struct {
	Use string `json:"use"` // one of the constants below
	Of  string `json:"of"`  // the name of the service or crontab, if any
}

// The uses of Conch's own locks.
const (
	useFailures = "failures" // The holders are the recent failures of a leader.
	useRunners  = "runners"  // The holder is the active runner of a crontab.
	useCheck    = "check"    // The active runner checks the others.
	useAlerts   = "alerts"   // The holder is conch alerts.
)

// ownLock knows Conch's own locks by their callers, because a user's lock can have any name.
func ownLock(v *view.View, l *view.Lock) (_ OwnLock, isOwn bool) {
	if service, found := strings.CutSuffix(l.Name, lockname.LeadFailures); found {
		return OwnLock{useFailures, service}, l.Holder == nil || len(l.Sharers) > 0
	}
	if crontab, found := strings.CutSuffix(l.Name, cronname.Lock("")); found {
		return OwnLock{useRunners, crontab}, hasRunner(l)
	}
	if crontab, found := strings.CutSuffix(l.Name, cronname.Check("")); found {
		return OwnLock{useCheck, crontab}, hasRunner(new(v.Lock(cronname.Lock(crontab))))
	}
	if !strings.Contains(l.Name, problems.Ledger) {
		return OwnLock{}, false
	}
	caller, _ := labelparts.Of(firstLabel(l))
	return OwnLock{Use: useAlerts}, caller.Program == problems.LedgerProgram
}

func hasRunner(l *view.Lock) bool {
	_, isRunner := cronname.ParseLabel(firstLabel(l))
	return isRunner
}

// firstLabel returns the label of a lock's holder or, without one, of its next or last holder.
func firstLabel(l *view.Lock) string {
	switch {
	case l.Holder != nil:
		return l.Holder.Label
	case len(l.Waiters) > 0:
		return l.Waiters[0].Label
	case l.Lapsing != nil:
		return l.Lapsing.Label
	}
	return ""
}

// isLead reports whether a lock decides who leads.
func isLead(l *view.Lock) bool {
	if l.Holder != nil {
		return l.Holder.Leads
	}
	return len(l.Waiters) > 0 && l.Waiters[0].Leads
}

// servicesOf returns the names of the locks that may decide who leads. If a view of all locks is cut short,
// the crontabs and the recent leads add those that it may lack. Either may be nil.
func servicesOf(all *view.View, jobs *JobList, leads *view.Holds) (names []string) {
	for i := range all.Locks {
		if isLead(&all.Locks[i]) {
			names = append(names, all.Locks[i].Name)
		}
	}

	if all.More > 0 {
		for crontab := range cmp.Or(jobs, new(JobList)).runners {
			names = append(names, cronname.Lock(crontab))
		}
		for _, lead := range cmp.Or(leads, new(view.Holds)).Holds {
			names = append(names, lead.Lock)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// leadersOf looks up the locks of some services, and returns those that have a leader or a candidate, by
// name. A view of all locks has no notes, and it can list a service's candidates but lack its leader.
func leadersOf(ctx context.Context, s Source, services []string) map[string]view.Lock {
	leaders := make(map[string]view.Lock)
	var mu sync.Mutex
	var asking sync.WaitGroup
	for _, service := range services[:min(len(services), maxLeaders)] {
		asking.Go(func() {
			v, err := s.Look(ctx, service)
			if l := v.Lock(service); err == nil && isLead(&l) {
				mu.Lock()
				defer mu.Unlock()
				leaders[service] = l
			}
		})
	}
	asking.Wait()
	return leaders
}

// withLeaders completes a view with the result of leadersOf.
func withLeaders(v view.View, leaders map[string]view.Lock) view.View {
	v.Locks = slices.Clone(v.Locks)
	for name, service := range leaders {
		i, isListed := slices.BinarySearchFunc(v.Locks, name, func(l view.Lock, name string) int { return cmp.Compare(l.Name, name) })
		if !isListed {
			if v.More > 0 {
				v.Locks = slices.Insert(v.Locks, i, service)
			}
			continue
		}

		switch l, leader := &v.Locks[i], service.Holder; {
		case l.Holder == nil && v.More > 0:
			l.Holder = leader
		case l.Holder != nil && leader != nil && l.Holder.Token == leader.Token:
			l.Holder = new(*l.Holder)
			l.Holder.Note = leader.Note
		}
	}
	return v
}

// locksOf prepares a view for the page. Of all notes, it keeps only those of the users' leaders, which are
// meant for others to read.
func locksOf(v view.View) *Locks {
	shown := &Locks{View: *runners.ForPeople(v), Own: make(map[string]OwnLock)}
	for i := range shown.Locks {
		l := &shown.Locks[i]
		own, isOwn := ownLock(&v, &v.Locks[i]) // ForPeople has changed the labels.
		if isOwn {
			shown.Own[l.Name] = own
		}
		l.Note, l.Runs = "", nil
		if l.Holder != nil && (isOwn || !l.Holder.Leads) {
			l.Holder.Note = "" // ForPeople has copied the holder.
		}
	}
	return shown
}

// explain returns the sentence of conch why for each lock of a view, by name.
func explain(v *view.View, now time.Time) map[string]string {
	why := make(map[string]string, len(v.Locks))
	for _, l := range v.Locks {
		l.Blocked = v.Blocked
		why[l.Name] = l.Explain(now)
	}
	return why
}

// OneLock is the view of a single lock. Unlike a view of all locks, it is never cut short.
type OneLock struct {
	View *Locks            `json:"view"`
	Why  map[string]string `json:"why"` // as in News
}

func lockOf(ctx context.Context, s Source, name string) (OneLock, error) {
	v, err := s.Look(ctx, name)
	if err != nil {
		return OneLock{}, err
	}

	// A lock that only has a record is not in use.
	v.Locks = slices.DeleteFunc(v.Locks, func(l view.Lock) bool {
		return l.Holder == nil && len(l.Waiters) == 0 && l.Lent == nil && l.Lapsing == nil
	})
	shown := locksOf(v)
	return OneLock{View: shown, Why: explain(&shown.View, v.At)}, nil
}
