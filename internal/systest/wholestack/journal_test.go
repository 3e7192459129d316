package wholestack

import (
	"fmt"
	"maps"
	"strings"
	"sync"
	"testing"
	"time"
)

// journal records what happens in a run, and which promises were broken.
type journal struct {
	began time.Time

	mu     sync.Mutex
	lines  []string
	broken []string
	counts map[string]int // how often each kind of thing was judged or done
}

func newJournal() *journal { return &journal{began: time.Now(), counts: make(map[string]int)} }

func (j *journal) logf(format string, args ...any) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.lines = append(j.lines, fmt.Sprintf("%8.3f %s", time.Since(j.began).Seconds(), fmt.Sprintf(format, args...)))
}

// failf records a broken promise.
func (j *journal) failf(format string, args ...any) {
	j.logf("BROKEN: "+format, args...)
	j.mu.Lock()
	defer j.mu.Unlock()
	j.broken = append(j.broken, fmt.Sprintf(format, args...))
}

func (j *journal) failed() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return len(j.broken) > 0
}

func (j *journal) count(what string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.counts[what]++
}

func (j *journal) totals() map[string]int {
	j.mu.Lock()
	defer j.mu.Unlock()
	return maps.Clone(j.counts)
}

// report fails the test if a promise was broken, and prints the journal of a test that has failed.
func (j *journal) report(t *testing.T) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if len(j.broken) > 0 {
		t.Error(j.broken[0])
	}
	if t.Failed() {
		t.Log("\n" + strings.Join(j.lines, "\n"))
	}
}
