package main

import (
	"fmt"
	"math"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
)

// The figures, as the tables call them.
const (
	firstLock   = "`Lock` of a lock that was never used"
	lockAgain   = "`Lock` and `Unlock` of the same free lock"
	handBrief   = "handoff to a client that has waited for 10 to 20 ms"
	handRested  = "handoff to a client that has waited for 175 ms or more"
	tryTaken    = "`TryLock` of a lock that is held elsewhere"
	readerWait  = "a reader among 33 machines that read"
	handOvers   = "10 clients, one lock: handoffs a second"
	fairness    = "the same: Jain's fairness index"
	longestWait = "the same: longest wait, in ms"
	crowdRate   = "1,000 clients, one lock: handoffs a second"
	crowdCPU    = "the same: ms of the servers' CPU time for a handoff"
	ownLocks    = "16 clients with 4 locks each: pairs a second"
	newLocks    = "16 clients, a new name for each lock: pairs a second"
	randomLocks = "16 clients, any of 64 locks: pairs a second"
	sharedLocks = "16 callers that share one client, a new name for each lock: pairs a second"
	crashed     = "holder killed, with a lease of 2 s: seconds until the next one enters"
	upkeepHeld  = "kB a second between the sites while 10,000 locks are held"
	upkeepIdle  = "the same without locks"
)

// failed stands in the place of a figure whose benchmark has failed.
const failed = "failed"

var (
	// times are the figures that the tables give in round trips.
	times  = []string{firstLock, lockAgain, handBrief, handRested, tryTaken, readerWait}
	others = []string{handOvers, fairness, longestWait, crowdRate, crowdCPU, ownLocks, newLocks, randomLocks, sharedLocks, crashed, upkeepHeld, upkeepIdle}
)

func quantile(times []time.Duration, q float64) time.Duration {
	times = slices.Sorted(slices.Values(times))
	return times[min(len(times)-1, int(q*float64(len(times))))]
}

// A table is Markdown with a column for each cluster.
type table struct {
	clusters []*cluster
	text     strings.Builder
}

func newTable(title string, clusters []*cluster) *table {
	t := &table{clusters: clusters}
	t.add(title, func(c *cluster) string { return c.name })
	fmt.Fprintf(&t.text, "|---|%s\n", strings.Repeat("---|", len(clusters)))
	return t
}

// add adds a row, unless all its cells are empty.
func (t *table) add(first string, cell func(c *cluster) string) {
	var cells []string
	for _, c := range t.clusters {
		cells = append(cells, cell(c))
	}
	if strings.Join(cells, "") != "" {
		fmt.Fprintf(&t.text, "| %s | %s |\n", first, strings.Join(cells, " | "))
	}
}

// table is what was measured, as Markdown: the median of the rounds, and their range. All
// times are divided by the same floor, so that the order of the services is that of their times.
func (d *distance) table() string {
	if len(d.floor) == 0 {
		return ""
	}
	title := "on loopback"
	if d.trip > 0 {
		title = fmt.Sprintf("%d ms apart", d.trip.Milliseconds())
	}
	t := newTable(fmt.Sprintf("%s: a round trip takes %s µs", title, spread(d.floor, float64(time.Microsecond))), d.clusters)
	for _, figure := range times {
		t.add(figure+", in round trips", func(c *cluster) string { return c.cell(figure, median(d.floor)) })
	}
	for _, figure := range others {
		t.add(figure, func(c *cluster) string { return c.cell(figure, 1) })
	}
	return t.text.String()
}

// notes says on what the services ran, and what they promise.
func (b *bench) notes(measured []*cluster) string {
	text := fmt.Sprintf("Medians with their range (%d rounds), on %s with %d cores, %s. What each one promises, and how it was set up:\n\n", b.rounds, runtime.GOOS, runtime.NumCPU(), runtime.Version())
	for _, c := range measured {
		text += fmt.Sprintf("- **%s**: %s.\n", c.name, c.promise)
	}
	return text
}

func median(list []float64) float64 { return slices.Sorted(slices.Values(list))[len(list)/2] }

// spread writes the median and the range, in a unit.
func spread(list []float64, unit float64) string {
	if len(list) == 0 {
		return ""
	}
	least, most := number(slices.Min(list)/unit), number(slices.Max(list)/unit)
	if least == most {
		return least
	}
	return fmt.Sprintf("%s (%s to %s)", number(median(list)/unit), least, most)
}

// number writes what matters of a number.
func number(x float64) string {
	switch {
	case x >= 1000:
		return humanize.Comma(100 * int64(math.RoundToEven(x/100)))
	case x >= 10 || x == math.Trunc(x):
		return fmt.Sprintf("%.0f", x)
	case x >= 0.1:
		return fmt.Sprintf("%.2f", x)
	}
	return fmt.Sprintf("%.3f", x)
}

const begin, end = "<!-- bench/rivals writes from here -->\n", "<!-- to here -->\n"

// rewrite puts the table into a page, in the place of the last one.
func rewrite(page, table string) error {
	text, err := os.ReadFile(page)
	if err != nil {
		return err
	}
	before, rest, found := strings.Cut(string(text), begin)
	_, after, ended := strings.Cut(rest, end)
	if !found || !ended {
		return fmt.Errorf("%s has no lines %q and %q, between which the table belongs", page, strings.TrimSpace(begin), strings.TrimSpace(end))
	}
	return os.WriteFile(page, []byte(before+begin+"\n"+table+"\n"+end+after), 0o644)
}
