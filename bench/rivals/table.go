package main

import (
	"fmt"
	"os"
	"runtime"
	"slices"
	"strings"
	"time"
)

// The figures, as the table calls them.
const (
	firstLock   = "`Lock` of a lock that was never used, in round trips"
	lockAgain   = "`Lock` and `Unlock` of the same free lock, in round trips"
	handOver    = "hand-over to a client that has waited for 10 to 20 ms, in round trips"
	handRested  = "the same, in round trips after such a rest"
	handMicro   = "the same, in µs"
	handOvers   = "10 clients, one lock: hand-overs a second"
	fairness    = "the same: Jain's fairness index"
	longestWait = "the same: longest wait, in ms"
	ownLocks    = "16 clients with 4 locks each: pairs a second"
	randomLocks = "16 clients, any of 64 locks: pairs a second"
	crashed     = "holder killed, with a lease of 2 s: seconds until the next one enters"
)

func quantile(times []time.Duration, q float64) time.Duration {
	times = slices.Sorted(slices.Values(times))
	return times[min(len(times)-1, int(q*float64(len(times))))]
}

func micro(d time.Duration) float64 { return float64(d) / float64(time.Microsecond) }

// table is what was measured, as Markdown: the median of the rounds, and their range.
func (b *bench) table() string {
	var t strings.Builder
	line := func(first string, cell func(r *result) string) {
		fmt.Fprintf(&t, "| %s |", first)
		for i := range b.results {
			fmt.Fprintf(&t, " %s |", cell(&b.results[i]))
		}
		t.WriteByte('\n')
	}
	line("", func(r *result) string { return r.name })
	fmt.Fprintf(&t, "|---|%s\n", strings.Repeat("---|", len(b.results)))
	line("a round trip in the same run, in µs", func(r *result) string { return spread(r.floor) })
	line("the same after a rest of 10 to 20 ms", func(r *result) string { return spread(r.rested) })
	for _, figure := range []string{firstLock, lockAgain, handOver, handRested, handMicro, handOvers, fairness, longestWait, ownLocks, randomLocks, crashed} {
		line(figure, func(r *result) string { return spread(r.figures[figure]) })
	}
	line("**times the hand-overs a second of the best other service**", func(r *result) string { return b.lead(r, handOvers, func(rate float64) float64 { return rate }) })
	line("**times as fast as the best other service after a rest**", func(r *result) string { return b.lead(r, handMicro, func(took float64) float64 { return 1 / took }) })
	fmt.Fprintf(&t, "\nMedians with their range (%d rounds), on %s with %d cores, %s. What each one promises, and how it was set up:\n\n", b.rounds, runtime.GOOS, runtime.NumCPU(), runtime.Version())
	for _, r := range b.results {
		fmt.Fprintf(&t, "- **%s**: %s.\n", r.name, r.promise)
	}
	return t.String()
}

// lead says how many times as fast Conch is as the best other service, by the medians of a figure.
// It is empty for the other services, and if none was measured.
func (b *bench) lead(r *result, figure string, speed func(float64) float64) string {
	best := 0.0
	for _, other := range b.results {
		if !other.isConch() {
			best = max(best, speed(median(other.figures[figure])))
		}
	}
	if !r.isConch() || best == 0 {
		return ""
	}
	return number(speed(median(r.figures[figure])) / best)
}

func (s system) isConch() bool { return strings.HasPrefix(s.name, "Conch") }

func median(list []float64) float64 { return slices.Sorted(slices.Values(list))[len(list)/2] }

// spread writes the median and the range.
func spread(list []float64) string {
	least, most := number(slices.Min(list)), number(slices.Max(list))
	if least == most {
		return least
	}
	return fmt.Sprintf("%s (%s to %s)", number(median(list)), least, most)
}

// number writes what matters of a number.
func number(x float64) string {
	switch {
	case x >= 1000:
		s := fmt.Sprintf("%.0f", x/100)
		return s[:len(s)-1] + "," + s[len(s)-1:] + "00"
	case x >= 10:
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
