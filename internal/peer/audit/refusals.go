package audit

import (
	"cmp"
	"sync"
	"time"
)

// Refusal is something that a program wanted to do and may not.
type Refusal struct {
	Who  string `json:"identity,omitempty"` // empty if it has none
	What string `json:"action,omitempty"`   // a word of the rules; empty if it may do nothing
	Lock string `json:"lock,omitempty"`     // empty if it was not about one
}

const (
	// countTime is how long repeated refusals are counted before they are kept as one entry.
	countTime = time.Minute
	// maxKinds bounds the entries of that time. Beyond it, locks are counted together.
	maxKinds = 100
)

// Refusals keeps what was refused: at once, and what is repeated once a minute, with its
// number. So a program that tries again and again fills no disk.
type Refusals struct {
	log  *Log
	end  chan struct{}
	come chan struct{} // has room for a signal
	work sync.WaitGroup

	mu     sync.Mutex
	fresh  []Refusal       // to be kept now
	counts map[Refusal]int // since the last count
}

// Refusals returns what keeps refusals in the log, until its Close.
func (l *Log) Refusals() *Refusals {
	r := &Refusals{log: l, end: make(chan struct{}), come: make(chan struct{}, 1), counts: make(map[Refusal]int)}
	r.work.Go(r.run)
	return r
}

// Add notes a refusal. It does not wait for the disk.
func (r *Refusals) Add(what Refusal) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.counts[what] == 0 && len(r.counts) >= maxKinds {
		what.Lock = ""
	}
	if r.counts[what]++; r.counts[what] > 1 {
		return
	}
	r.fresh = append(r.fresh, what)
	select {
	case r.come <- struct{}{}:
	default:
	}
}

// Close keeps what is left, and returns then.
func (r *Refusals) Close() {
	close(r.end)
	r.work.Wait()
}

func (r *Refusals) run() {
	ticker := time.NewTicker(countTime)
	defer ticker.Stop()
	for {
		select {
		case <-r.come:
			r.keepFresh()
		case <-ticker.C:
			r.keepFresh()
			r.keepCounts()
		case <-r.end:
			r.keepFresh()
			r.keepCounts()
			return
		}
	}
}

// keepFresh keeps the refusals that are new.
func (r *Refusals) keepFresh() {
	r.mu.Lock()
	fresh := r.fresh
	r.fresh = nil
	r.mu.Unlock()
	for _, what := range fresh {
		r.log.refused(what, 0)
	}
}

// keepCounts keeps how often they were repeated.
func (r *Refusals) keepCounts() {
	r.mu.Lock()
	counts := r.counts
	r.counts = make(map[Refusal]int)
	r.mu.Unlock()
	for what, n := range counts {
		if n > 1 {
			r.log.refused(what, n-1)
		}
	}
}

// refused keeps a refusal, and how often it was repeated, if that is what it is about.
// Nothing depends on the entry, so a disk that is full is only told to the logger.
func (l *Log) refused(what Refusal, repeated int) {
	l.logger.Warn("refused: "+cmp.Or(what.What, "everything"), "lock", what.Lock, "identity", what.Who, "repeated", repeated)
	err := l.write(struct {
		entry
		Refusal
		Repeated int `json:"repeated,omitempty"`
	}{l.entry("refused"), what, repeated})
	if err != nil {
		l.logger.Error("a refusal could not be kept", "error", err)
	}
}
