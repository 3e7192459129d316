package wholestack

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/view"
)

// Programs compete for a few locks, and rarely use any one of many others. A fault that loses a
// record shows in the second kind, because the next holder of a busy lock would repair it.
const (
	semaphore  = "pool"
	clientLock = "remote" // Only clients use it.
	quietLocks = 12
	keys       = 3  // of each job
	manyLocks  = 20 // With that many holds, a peer renews them in bundles.
)

func busyLocks() []string { return []string{"x", "y"} }

func quietLock(i int) string { return fmt.Sprintf("job/%02d", i) }

func key(i int) string { return fmt.Sprintf("run-%d", i) }

var errTest = errors.New("failed on purpose")

// api is what a peer and a client both offer.
type api interface {
	conch.Locks
	Note(ctx context.Context, lock string, token conch.Token) ([]byte, error)
	SetNote(ctx context.Context, lock string, token conch.Token, note []byte, r conch.Request) error
	Forget(ctx context.Context, lock string, token conch.Token, key string, r conch.Request) (bool, error)
	PauseJob(ctx context.Context, lock string, token conch.Token, length time.Duration, r conch.Request) (bool, error)
	ResumeJob(ctx context.Context, lock string, token conch.Token, r conch.Request) (bool, error)
	Jobs(ctx context.Context, prefix string) (view.Jobs, error)
	Backup(ctx context.Context, w io.Writer, r conch.Request) (int, error)
}

// program is a user of the cluster. It repeats one kind of task.
type program struct {
	*run
	name     string
	rng      *rand.Rand
	api      func() api // A peer is replaced when it restarts.
	task     task
	interval time.Duration // the longest pause between two tasks
	mustLast bool          // No fault of this run may cost it a hold.
	written  int
}

// task is what a program does again and again.
type task func(*program, context.Context)

func (r *run) newProgram(kind, place string, t task, interval time.Duration) *program {
	r.started++
	return &program{run: r, name: fmt.Sprintf("%s%d@%s", kind, r.started, place), rng: r.fork(), task: t, interval: interval}
}

// atClient returns a program that uses a client.
func (r *run) atClient(kind string, c remote, t task, interval time.Duration) *program {
	p := r.newProgram(kind, c.name, t, interval)
	p.mustLast, p.api = c.mustLast, func() api { return c.Client }
	return p
}

// inPeer returns a program that runs in the process of a peer.
func (r *run) inPeer(kind, peer string, t task, interval time.Duration) *program {
	p := r.newProgram(kind, peer, t, interval)
	p.api = func() api { return r.cluster.Peer(peer) }
	return p
}

// programs returns the programs of a run. Each kind of task runs at a client and in a peer.
func (r *run) programs() (list []*program) {
	if r.rng.IntN(2) == 0 {
		list = r.schedulers()
	}
	add := func(kind string, t task, interval time.Duration) {
		list = append(list, r.atClient(kind, pick(r.rng, r.clients), t, interval), r.inPeer(kind, pick(r.rng, r.names), t, interval))
	}
	add("holder", (*program).compete, 4*time.Second)
	switch r.rng.IntN(3) {
	case 0:
		add("holder", (*program).compete, 4*time.Second)
	case 1:
		for _, peer := range r.names {
			list = append(list, r.inPeer("reader", peer, (*program).share, time.Second))
		}
		add("reader", (*program).share, time.Second)
	}
	list = append(list, r.atClient("worker", r.clients[0], (*program).keep, time.Second))
	add("job", (*program).runJob, 12*time.Second)
	add("editor", (*program).edit, 20*time.Second)
	add("auditor", (*program).audit, 8*time.Second)
	if r.rng.IntN(2) == 0 {
		add("starter", (*program).attempt, 8*time.Second)
		add("controller", (*program).control, 30*time.Second)
	}
	if r.rng.IntN(3) == 0 {
		add("hoarder", (*program).holdMany, 60*time.Second)
	}
	return list
}

// work repeats the program's task until ctx ends.
func (p *program) work(ctx context.Context) {
	for pause(ctx, p.interval/16+upTo(p.rng, p.interval)) {
		p.task(p, ctx)
	}
}

// finish checks that the program gets a lock and reads all records, now that nothing is broken.
func (p *program) finish() {
	err := eventually(func(ctx context.Context) error {
		h, err := p.acquire(ctx, pick(p.rng, busyLocks()), false, false)
		if err != nil {
			return err
		}
		defer p.holds.unlock(h, true)
		return errors.Join(p.readNote(ctx, h), p.checkBackup(ctx), p.checkJobs(ctx))
	})
	if err != nil {
		p.failf("%s still fails a minute after the last repair: %v", p.name, err)
	}
}

// timeout returns a context for one call. Some are so short that they end in the middle of it.
func (p *program) timeout(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, 20*time.Second>>(p.rng.IntN(3)/2*p.rng.IntN(14)))
}

// acquire takes a lock, and shows the hold to the judge.
func (p *program) acquire(ctx context.Context, lock string, shared, try bool, options ...conch.Option) (*hold, error) {
	m := p.api().Mutex(lock)
	switch {
	case lock == semaphore:
		m = p.api().Semaphore(lock, slots).Locker(1)
	case shared:
		m = p.api().RWMutex(lock).RLocker()
	}
	call := m.Lock
	if try {
		call = m.TryLock
	}
	before := p.holds.highest(lock)
	inner, err := call(ctx, options...)
	if err != nil {
		return nil, err
	}
	h := &hold{Hold: inner, who: p.name, shared: shared || lock == semaphore}
	p.holds.enter(h, before)
	return h, nil
}

// compete takes a busy lock or a slot of the semaphore.
func (p *program) compete(ctx context.Context) {
	p.occupy(ctx, pick(p.rng, append(busyLocks(), semaphore)), p.rng.IntN(3) == 0)
}

// share is like compete, but mostly reads one lock. All readers ask at the same times, because the
// owner of a token admits only those that wait together.
func (p *program) share(ctx context.Context) {
	const round = 6 * time.Second
	if pause(ctx, time.Until(time.Now().Truncate(round).Add(round))) {
		p.occupy(ctx, pick(p.rng, []string{"x", "x", "x", "x", semaphore}), p.rng.IntN(12) > 0)
	}
}

// keep holds a lock for up to a whole lease, so that most faults meet a hold that has to move.
func (p *program) keep(ctx context.Context) {
	if h, err := p.acquire(ctx, clientLock, false, false); err == nil {
		pause(h.Context(), time.Duration(p.rng.Int64N(int64(longestTTL))))
		p.holds.unlock(h, p.mustLast)
	}
}

// occupy takes a lock, and works with its note.
func (p *program) occupy(ctx context.Context, lock string, shared bool) {
	waiting, cancel := p.timeout(ctx)
	defer cancel()
	h, err := p.acquire(waiting, lock, shared, p.rng.IntN(5) == 0)
	if err != nil {
		return
	}
	for steps := p.rng.IntN(5); steps > 0; steps-- {
		if !pause(h.Context(), upTo(p.rng, 2*time.Second)) {
			pause(ctx, upTo(p.rng, time.Second)) // A program may be slow to notice the loss.
			break
		}
		if !p.use(ctx, h) {
			break
		}
	}
	p.holds.unlock(h, p.mustLast)
	if !h.shared && p.rng.IntN(4) == 0 && pause(ctx, upTo(p.rng, 4*time.Second)) {
		p.writeLate(ctx, h)
	}
}

// use takes one step within a hold, and reports whether the holder may go on.
func (p *program) use(ctx context.Context, h *hold) bool {
	ctx, cancel := p.timeout(ctx)
	defer cancel()
	switch what := p.rng.IntN(7); {
	case what < 3 && !h.shared:
		note := p.nextNote()
		p.records.write(p.name, register{lock: h.Lock()}, note, inHold, func() error { return h.SetNote(ctx, []byte(note)) })
	case what == 3 && !h.shared:
		p.holds.downgrade(h)
		err := h.Downgrade()
		p.logf("%s downgrades %s: %v", p.name, h.Lock(), err)
		return err == nil
	default:
		_ = p.readNote(ctx, h) // Reads may fail while the cluster is broken.
	}
	return true
}

// nextNote returns a note that nobody has written before or, to remove the note, an empty one.
func (p *program) nextNote() string {
	if p.written++; p.rng.IntN(3) == 0 {
		return ""
	}
	return fmt.Sprintf("%s #%d", p.name, p.written)
}

func (p *program) readNote(ctx context.Context, h *hold) error {
	began := p.records.now()
	note, err := h.Note(ctx)
	if err == nil {
		p.count("note")
		p.records.readInHold(p.name, register{lock: h.Lock()}, string(note), began)
	}
	return err
}

// writeLate writes with the token of a hold that has ended, as a child process of its job might.
// That must fail once the lock has had another holder.
func (p *program) writeLate(ctx context.Context, h *hold) {
	if !p.holds.superseded(h.Lock(), h.Token()) {
		return
	}
	ctx, cancel := p.timeout(ctx)
	defer cancel()
	if p.api().SetNote(ctx, h.Lock(), h.Token(), []byte("too late"), request()) == nil {
		p.failf("%s writes the note of %s with token %d, after a later hold has begun", p.name, h.Lock(), h.Token())
	}
}

// runJob runs one of the jobs whose records the editors change.
func (p *program) runJob(ctx context.Context) {
	r := register{quietLock(p.rng.IntN(quietLocks)), key(p.rng.IntN(keys))}
	p.runOnce(ctx, r, conch.Once(r.key))
}

// runOnce runs a job unless it is done.
func (p *program) runOnce(ctx context.Context, r register, options ...conch.Option) {
	ctx, cancel := p.timeout(ctx)
	defer cancel()
	began := p.records.now()
	h, err := p.acquire(ctx, r.lock, false, false, append(options, untilDone(), noWarnings())...)
	if errors.Is(err, conch.ErrDone) {
		p.count("skipped job")
		p.records.readInHold(p.name, r, done, began)
	}
	if err != nil {
		return
	}
	p.count("job")
	p.records.readInHold(p.name, r, "", began)
	p.conclude(ctx, h, r, p.rng.IntN(4) > 0)
}

// conclude works on a run that has begun, and unlocks. A run that does not succeed records its failure
// or leaves no result.
func (p *program) conclude(ctx context.Context, h *hold, r register, succeeds bool) {
	defer p.holds.unlock(h, p.mustLast)
	pause(h.Context(), upTo(p.rng, time.Second))
	switch {
	case succeeds:
		p.records.write(p.name, r, done, inHold, func() error { return h.Complete(ctx) })
	case p.rng.IntN(2) == 0:
		_ = h.Fail(ctx, errTest) // The run stays open whether or not the failure is recorded.
	}
}

// untilDone lets a job run again after each failure.
func untilDone() conch.Option { return conch.WithAttempts(conch.MaxAttempts) }

func noWarnings() conch.Option { return conch.WithWarnings(func(string) {}) }

// edit changes a record without holding its lock, as conch note and conch jobs forget do.
func (p *program) edit(ctx context.Context) {
	ctx, cancel := p.timeout(ctx)
	defer cancel()
	r := register{lock: quietLock(p.rng.IntN(quietLocks))}
	if p.rng.IntN(3) > 0 {
		note := p.nextNote()
		p.records.write(p.name, r, note, byPeer, func() error { return p.api().SetNote(ctx, r.lock, 0, []byte(note), request()) })
		return
	}
	r.key = key(p.rng.IntN(keys))
	p.records.write(p.name, r, "", byPeer, func() error {
		_, err := p.api().Forget(ctx, r.lock, 0, r.key, request())
		return err
	})
}

// holdMany holds many locks at once, for several leases.
func (p *program) holdMany(ctx context.Context) {
	waiting, cancel := p.timeout(ctx)
	defer cancel()
	for i := range manyLocks {
		h, err := p.acquire(waiting, fmt.Sprintf("many/%02d", i), false, false)
		if err != nil {
			return
		}
		defer p.holds.unlock(h, p.mustLast)
	}
	pause(ctx, 3*longestTTL)
}
