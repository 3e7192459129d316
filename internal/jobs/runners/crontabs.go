package runners

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/conchlock/conch/internal/text/cronname"
	"github.com/conchlock/conch/internal/text/words"
	"github.com/conchlock/conch/view"
)

const (
	// lookTime bounds all lookups of Find, which only adds details to a list.
	lookTime = 3 * time.Second
	// lookBatch is how many locks are looked up at once. Each batch may have to wait for a silent peer.
	lookBatch = 128
)

// Crontabs has the runners of some crontabs, by the crontab's name. A missing entry means that they are not known.
type Crontabs map[string]Runners

// Look returns the view of one lock, as client.Client.Look does.
type Look func(ctx context.Context, lock string) (view.View, error)

// Find looks up the runners of the crontabs that have a job in the list, as [LookUp] does.
func Find(ctx context.Context, look Look, jobs []view.Job) Crontabs {
	var names []string
	for i := range jobs {
		// With neither, peers do not answer, or the caller may not see the lock.
		if c := jobs[i].Crontab; c.Active != "" || c.Idle {
			names = append(names, c.Name)
		} else if name, isCheck := checked(&jobs[i]); isCheck {
			names = append(names, name)
		}
	}

	ctx, cancel := context.WithTimeout(ctx, lookTime)
	defer cancel()
	return LookUp(ctx, look, names)
}

// LookUp returns the runners of the crontabs with the given names, which may repeat. It leaves out the
// crontabs whose lookup fails, or has not begun when ctx ends.
func LookUp(ctx context.Context, look Look, names []string) Crontabs {
	found := make(Crontabs)
	var mu sync.Mutex
	distinct := slices.Compact(slices.Sorted(slices.Values(names)))
	for batch := range slices.Chunk(distinct, lookBatch) {
		if ctx.Err() != nil {
			break
		}

		var all sync.WaitGroup
		for _, name := range batch {
			all.Go(func() {
				v, err := look(ctx, cronname.Lock(name))
				if err != nil {
					return
				}
				mu.Lock()
				defer mu.Unlock()
				found[name] = inView(&v, cronname.Lock(name))
			})
		}
		all.Wait()
	}
	return found
}

// checked returns the name of a crontab, if the job is the check that its runners make.
func checked(j *view.Job) (crontab string, isCheck bool) {
	run := j.Success
	if j.Failure != nil {
		run = &j.Failure.Run
	}
	if run == nil {
		return "", false
	}
	crontab, ofCron := cronname.OfProgram(run.Program)
	return crontab, ofCron && j.Name == cronname.Check(crontab)
}

// ForPeople returns the job from which to make texts. It lacks Next if that run is in doubt for a reason that
// Job.NextRun cannot see: the answer is stale, or the job is the check of a crontab without an active machine.
func (all Crontabs) ForPeople(j view.Job, stale bool) *view.Job {
	crontab, isCheck := checked(&j)
	if stale || (isCheck && all[crontab].Idle) {
		j.Next = time.Time{}
	}
	return &j
}

// Describe returns a line for each crontab that has a job in the list. It says where the crontab is active,
// and which versions and releases its runners use.
func (all Crontabs) Describe(jobs []view.Job) (lines []string) {
	for _, c := range listed(jobs) {
		r, found := all[c.Name]
		if found {
			c.Active, c.Idle = r.Active, r.Idle
		}
		lines = append(lines, c.Describe()+r.describe()+r.describeReleases())
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}

// listed returns the crontab of each line in a list. Of a crontab that has only its check there, it returns the name.
func listed(jobs []view.Job) (crontabs []view.Crontab) {
	hasLine := make(map[string]bool)
	for i := range jobs {
		if c := jobs[i].Crontab; c.Name != "" && !c.Retired {
			crontabs = append(crontabs, c)
			hasLine[c.Name] = true
		}
	}
	for i := range jobs {
		if name, isCheck := checked(&jobs[i]); isCheck && !hasLine[name] {
			crontabs = append(crontabs, view.Crontab{Name: name})
		}
	}
	return crontabs
}

// Advice is the job's own Advice, and a step that depends on its runners. The active machine makes all further
// attempts, so after a failure there, Advice offers a standby that could take over.
func (all Crontabs) Advice(j *view.Job, now time.Time) view.Advice {
	a, r := j.Advice(now), all[j.Crontab.Name]
	hasFailed := j.State == view.JobFailed && j.Failure != nil && j.OpenRun() == nil
	if !hasFailed || r.Active == "" || j.Failure.Host() != r.Active || !r.canMove() {
		return a
	}

	move := view.Action{
		To:      "If all runs fail on " + r.Active + ", move the jobs to a standby",
		Command: "conch ask " + words.LockForShell(cronname.Lock(j.Crontab.Name)),
	}
	a.Steps = append(a.Steps, move)
	return a
}
