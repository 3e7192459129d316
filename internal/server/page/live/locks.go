package live

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/conchlock/conch/internal/health/problems"
	"github.com/conchlock/conch/internal/jobs/runners"
	"github.com/conchlock/conch/internal/text/cronname"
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

var ledgerName = regexp.MustCompile(problems.Ledger + "[0-9a-f]{8}$")

func ownLock(l *view.Lock) (_ OwnLock, isOwn bool) {
	if service, found := strings.CutSuffix(l.Name, lockname.LeadFailures); found {
		return OwnLock{useFailures, service}, true
	}
	if crontab, found := strings.CutSuffix(l.Name, cronname.Lock("")); found && isLead(l) {
		return OwnLock{useRunners, crontab}, true
	}
	if crontab, found := strings.CutSuffix(l.Name, cronname.Check("")); found {
		return OwnLock{useCheck, crontab}, true
	}
	return OwnLock{Use: useAlerts}, ledgerName.MatchString(l.Name)
}

// isLead reports whether a lock decides who leads.
func isLead(l *view.Lock) bool {
	if l.Holder != nil {
		return l.Holder.Leads
	}
	return len(l.Waiters) > 0 && l.Waiters[0].Leads
}

// leadersOf looks up the leaders of the services in a view of all locks, by name. That view has no notes,
// and it can list a service's candidates but lack its leader.
func leadersOf(ctx context.Context, s Source, all *view.View) map[string]view.Holder {
	services := slices.DeleteFunc(slices.Clone(all.Locks), func(l view.Lock) bool { return !isLead(&l) })
	leaders := make(map[string]view.Holder)
	var mu sync.Mutex
	var asking sync.WaitGroup
	for _, service := range services[:min(len(services), maxLeaders)] {
		asking.Go(func() {
			v, err := s.Look(ctx, service.Name)
			if leader := v.Lock(service.Name).Holder; err == nil && leader != nil {
				mu.Lock()
				defer mu.Unlock()
				leaders[service.Name] = *leader
			}
		})
	}
	asking.Wait()
	return leaders
}

// locksOf completes a view with the result of leadersOf. Of all notes, it keeps only those of the users'
// leaders, which are meant for others to read.
func locksOf(v view.View, leaders map[string]view.Holder) *Locks {
	v.Locks = slices.Clone(v.Locks)
	for i := range v.Locks {
		l := &v.Locks[i]
		leader, isKnown := leaders[l.Name]
		switch {
		case !isKnown:
		case l.Holder == nil && v.More > 0:
			l.Holder = &leader
		case l.Holder != nil && l.Holder.Token == leader.Token:
			l.Holder = new(*l.Holder)
			l.Holder.Note = leader.Note
		}
	}

	shown := &Locks{View: *runners.ForPeople(v), Own: make(map[string]OwnLock)}
	for i := range shown.Locks {
		l := &shown.Locks[i]
		own, isOwn := ownLock(l)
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
	shown := locksOf(v, nil)
	return OneLock{View: shown, Why: explain(&shown.View, v.At)}, nil
}
