package wholestack

import (
	"maps"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/conchlock/conch"
)

// Events other than messages, which are named by their kind.
const (
	entry       = "entry"
	clientEntry = "entry of a client" // only those of clientLock
	loss        = "lost hold"
	letGo       = "hold let go"
	resume      = "moved hold"
)

// tracer follows the traces of all peers. It counts their events, and lets the operator wait for one.
type tracer struct {
	mu     sync.Mutex
	counts map[string]int
	wanted string      // the event that the operator waits for
	seen   chan string // gets the peer at which it occurs
}

func newTracer() *tracer { return &tracer{counts: make(map[string]int)} }

// await returns the next peer at which an event occurs, or "" if that takes too long. No time passes
// between the event and the return, so what the peer has sent in that step is still on its way.
func (t *tracer) await(event string, limit time.Duration) string {
	seen := make(chan string, 1)
	t.mu.Lock()
	t.wanted, t.seen = event, seen
	t.mu.Unlock()
	select {
	case peer := <-seen:
		return peer
	case <-time.After(limit):
		return ""
	}
}

func (t *tracer) record(peer, event string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.counts[event]++; event == t.wanted {
		t.seen <- peer
		t.wanted = ""
	}
}

func (t *tracer) totals() map[string]int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.counts)
}

// observer passes the events of one peer to the tracer.
type observer struct {
	*tracer
	peer string
}

func (observer) Joined(*conch.Peer) {}

func (o observer) Observe(e conch.Event) {
	switch e.Kind {
	case conch.Received:
		o.record(o.peer, e.Message)
	case conch.Entered:
		if o.record(o.peer, entry); e.Lock == clientLock {
			o.record(o.peer, clientEntry)
		}
	case conch.LostHold:
		o.record(o.peer, loss)
	case conch.LetGo:
		o.record(o.peer, letGo)
	case conch.Resumed:
		o.record(o.peer, resume)
	}
}

// coverage adds up what the runs of a test have exercised.
type coverage struct {
	mu     sync.Mutex
	played int
	times  map[string]int // how often each thing occurred
	runs   map[string]int // in how many runs it did
}

func newCoverage() *coverage {
	return &coverage{times: make(map[string]int), runs: make(map[string]int)}
}

func (c *coverage) add(r *run) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.played++
	for _, counts := range []map[string]int{r.tracer.totals(), r.journal.totals()} {
		for what, n := range counts {
			c.times[what] += n
			c.runs[what]++
		}
	}
}

func (c *coverage) log(t *testing.T) {
	for _, what := range slices.Sorted(maps.Keys(c.times)) {
		t.Logf("%-28s %8d times in %4d of %d runs", what, c.times[what], c.runs[what], c.played)
	}
}

// require fails the test for each thing that no run has reached.
func (c *coverage) require(t *testing.T, things []string) {
	for _, what := range things {
		if c.times[what] == 0 {
			t.Errorf("none of %d runs has reached %q", c.played, what)
		}
	}
}

// A seed does not always give the same run. So these lists name only what about five or more seeds of
// the level "all" reach. The option -v shows the numbers.

// reachedEverywhere returns what both kinds of cluster must reach.
func reachedEverywhere() []string {
	return []string{
		// events in the traces
		entry, clientEntry, letGo, resume,
		// messages in the traces
		"request", "cancel", "vote", "inquire", "yield", "try", "taken", "token", "renew", "renewed", "release",
		"next", "took", "stay", "stayed", "stays", "wait", "left", "check", "checked",
		"fetch", "memos", "drop", "probe", "farewell", "report", "prepare", "promise", "accept", "accepted", "adopted",
		// results that were judged
		"hold", "note", "job", "skipped job", "job list", "backup", "ready peer", "survival", "newcomer",
		// faults
		"wipe", "aimed fault", "start by a wrong clock",
	}
}

// reachedWithLists returns what only the many seeds of TestWholeStack reach reliably.
func reachedWithLists() []string {
	return []string{
		loss, "admit", "behind", "renew-all", "renewed-all", "newborn",
		"change", "rollback", "forced end", "full peer", "one-way cut", "silence", "stall",
		"limited attempt", "start without attempts", "paused start", "rerun",
	}
}

// reachedWithReservations returns what TestReservedStack must reach.
func reachedWithReservations() []string {
	list := []string{
		"long lease", "lost lease", "leased job", "skipped job", "note", "step", "renewal", "renewal in a step", "release by the owner",
		"expiry", "refused owner", "plain holder", "reader", "unconfirmed acquire that was stored", "write refused by most disks",
	}
	for _, fault := range outlastedFaults() {
		list = append(list, "lease outlasts "+fault, "owner outlasts "+fault)
	}
	return list
}

// reachedByInvitation returns what only TestInvitedStack can reach.
func reachedByInvitation() []string {
	return []string{"join", "rejoin", "automatic replacement", "move", "crash in a move", "copy", "copy behind a partition", "early copy behind a partition"}
}
