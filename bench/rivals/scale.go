package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	heldLocks = 10_000
	machines  = 33
)

// large wraps a scenario that a slow machine may not manage. If it fails, its figure is marked,
// and the run goes on. Two holders end the run, because no slowness excuses them.
func large(figure string, s scenario) scenario {
	return func(b *bench, c *cluster, round int) error {
		err := s(b, c, round)
		if errors.Is(err, errOverlap) {
			return err
		}
		if err != nil {
			fmt.Fprintf(os.Stderr, "%s: %s: %v\n", c.name, figure, err)
			c.failed = append(c.failed, figure)
		}
		return nil
	}
}

// upkeep counts the bytes between the sites while one of them holds many locks.
func (b *bench) upkeep(c *cluster, _ int) error {
	if c.noUpkeep {
		return nil
	}
	count := func(figure string) {
		time.Sleep(5 * b.length) // The locks that were just used come to rest.
		before, length := c.network.bytes.Load(), 10*b.length
		time.Sleep(length)
		c.add(figure, float64(c.network.bytes.Load()-before)/1000/length.Seconds())
	}
	count(upkeepIdle)
	all := task{Do: "lock all", Lock: "held", Locks: heldLocks}
	for k := range perProcess {
		all.Clients = append(all.Clients, k)
	}
	if _, err := c.workers[0].do(all); err != nil {
		return err
	}
	count(upkeepHeld)
	all.Do = "unlock all" // This fails if a lock was lost.
	_, err := c.workers[0].do(all)
	return err
}

// reader is a machine that reads.
type reader struct {
	lock  func(ctx context.Context) (unlock func() error, err error)
	close func() error
}

// readers times how long a reader waits while many machines read, each for 10 ms at a time.
func (b *bench) readers(c *cluster, _ int) error {
	if c.readers == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute+10*b.length)
	defer cancel()
	readers, err := c.readers(ctx, c.network, c.at)
	defer func() { // Machines that are left running would slow down the next service.
		for _, r := range slices.Backward(readers) {
			_ = r.close()
		}
	}()
	if err != nil {
		return err
	}
	times, errs := make([][]time.Duration, len(readers)), make([]error, len(readers))
	end := time.Now().Add(10 * b.length)
	var all sync.WaitGroup
	for i, r := range readers {
		all.Go(func() {
			for errs[i] == nil && time.Now().Before(end) {
				began := time.Now()
				unlock, err := r.lock(ctx)
				if errs[i] = err; err == nil {
					times[i] = append(times[i], time.Since(began))
					time.Sleep(10 * time.Millisecond)
					errs[i] = unlock()
				}
			}
		})
	}
	all.Wait()
	if err := errors.Join(errs...); err != nil {
		return err
	}
	// Each machine counts once, so one that enters often does not hide the others.
	var medians []time.Duration
	for _, own := range times {
		medians = append(medians, quantile(own, 0.5))
	}
	c.add(readerWait, float64(quantile(medians, 0.5)))
	return nil
}

// metric is a figure that a BenchmarkScale of package bench reports.
type metric struct{ label, benchmark, unit string }

// scaleMetrics are the figures that only Conch has.
var scaleMetrics = []metric{
	{"3 voters and 100 other peers: idle connections", "Peers", "idle-connections"},
	{"the same: MiB at a voter", "Peers", "MiB/voter"},
	{"the same: MiB at another peer", "Peers", "MiB/peer"},
	{"the same, while all want one lock: entries a second", "Peers", "entries/s"},
	{"1,000 peers, in virtual time: messages for a free lock", "FreeLock", "messages/lock"},
	{"10,000 held locks with tickets: bytes a second, with those of the programs", "Tickets", "upkeep-B/s"},
	{"100,000 held locks: lost", "Held/locks=100000", "lost"},
	{"the same: % of a core, all voters together", "Held/locks=100000", "%core-cluster"},
	{"the same: bytes of a lock at its holder", "Held/locks=100000", "B/lock-holder"},
	{"the same: bytes of a lock at another voter", "Held/locks=100000", "B/lock-voter"},
	{"1,000 programs at a socket, with a lock each: bytes of a program at its peer", "Sessions/local=1000", "B/program"},
	{"the same: file descriptors of a program", "Sessions/local=1000", "descriptors/program"},
	{"10,000 remote programs at three voters, with a lock each: lost", "Sessions/remote=10000", "lost"},
	{"the same: refused", "Sessions/remote=10000", "refused"},
	{"the same: % of a core, all voters together", "Sessions/remote=10000", "%core-cluster"},
	{"the same: bytes of a program at its peer", "Sessions/remote=10000", "B/program"},
	{"the same: file descriptors of a program", "Sessions/remote=10000", "descriptors/program"},
	{"3,000 remote programs over TLS, with a lock each: lost", "Sessions/tls=3000", "lost"},
	{"the same: refused", "Sessions/tls=3000", "refused"},
	{"the same: % of a core, all voters together", "Sessions/tls=3000", "%core-cluster"},
	{"the same: bytes of a program at its peer", "Sessions/tls=3000", "B/program"},
	{"500 programs over TLS, with a lock each, whose peer is killed: lost", "Crash/cores=2/clients=500", "lost"},
	{"the same, all on one core: lost", "Crash/cores=1/clients=500", "lost"},
	{"the same with 1,000 on two cores: lost", "Crash/cores=2/clients=1000", "lost"},
	{"the same with 2,000 on two cores: lost", "Crash/cores=2/clients=2000", "lost"},
	{"twice as many programs as their peer can carry: lost", "Overload/percent=200", "lost"},
	{"the same: µs until a new request is refused, median", "Overload/percent=200", "refusal-p50-us"},
	{"the same: µs until a new program has a session, median", "Overload/percent=200", "session-p50-us"},
	{"the same, 99th percentile", "Overload/percent=200", "session-p99-us"},
	{"5,000 programs that lock as fast as they can: holds that 100 quiet ones lose", "Busy/clients=5000", "lost-quiet"},
	{"the same: holds that the busy ones lose", "Busy/clients=5000", "lost-busy"},
}

// runScale runs one benchmark of package bench in a process of its own, so that a failure spoils
// no other, and returns its output. That of a failed benchmark lacks the metrics.
func runScale(benchmark string) string {
	pattern := "^BenchmarkScale" + strings.ReplaceAll(benchmark, "/", "$/^") + "$"
	run := exec.Command("go", "test", "./bench", "-run", "^$", "-bench", pattern, "-benchtime", "1x", "-timeout", "5m")
	run.Dir = "../.."
	out, err := run.CombinedOutput()
	fmt.Fprintf(os.Stderr, "%s", out)
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", run, err)
	}
	return string(out)
}

// runsOf returns how often a benchmark runs. The times of an overloaded peer vary widely between runs.
func runsOf(benchmark string) int {
	if strings.HasPrefix(benchmark, "Overload/") {
		return 3
	}
	return 1
}

// scale runs the benchmarks of large clusters, and returns their table.
func scale(run func(benchmark string) string) string {
	outputs := map[string][]string{}
	var table strings.Builder
	table.WriteString("| large clusters, on loopback | Conch |\n|---|---|\n")
	for _, m := range scaleMetrics {
		for len(outputs[m.benchmark]) < runsOf(m.benchmark) {
			outputs[m.benchmark] = append(outputs[m.benchmark], run(m.benchmark))
		}
		fmt.Fprintf(&table, "| %s | %s |\n", m.label, m.cell(outputs[m.benchmark]))
	}
	return table.String()
}

// cell returns the metric's median and range over some runs, and says how many of them lack the metric.
func (m metric) cell(outputs []string) string {
	var values []float64
	for _, output := range outputs {
		value, err := m.find(output)
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			continue
		}
		values = append(values, value)
	}

	switch len(values) {
	case 0:
		return failed
	case len(outputs):
		return spread(values, 1)
	}
	return fmt.Sprintf("%s; %s in %d of %d runs", spread(values, 1), failed, len(outputs)-len(values), len(outputs))
}

// find reads the metric from the output of go test.
func (m metric) find(output string) (float64, error) {
	for line := range strings.Lines(output) {
		fields := strings.Fields(line)
		if at := slices.Index(fields, m.unit); at > 1 && strings.Split(fields[0], "-")[0] == "BenchmarkScale"+m.benchmark {
			return strconv.ParseFloat(fields[at-1], 64)
		}
	}
	return 0, fmt.Errorf("BenchmarkScale%s has not reported %s", m.benchmark, m.unit)
}
