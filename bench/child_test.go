// Package bench measures Conch against the floor: what the same exchange costs
// over plain gRPC, between the same two processes, in the same run.
package bench

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/conchlock/conch/bench/internal/floor"
	"github.com/conchlock/conch/internal/testkit/child"
)

// childEnv names what a child process is to do. The test binary starts itself.
const childEnv = "CONCH_BENCH_CHILD"

func TestMain(m *testing.M) {
	role := os.Getenv(childEnv)
	if role == "" {
		os.Exit(m.Run())
	}
	err := fmt.Errorf("no role is called %q", role)
	switch role {
	case "floor":
		err = floor.Serve(os.Stdin, os.Stdout)
	case "link":
		err = linkChild(os.Stdin, os.Stdout)
	case "crowd":
		err = crowdChild(os.Stdin, os.Stdout)
	case "member":
		err = memberChild(os.Stdin, os.Stdout)
	case "served":
		err = servedChild(os.Stdin, os.Stdout)
	case "socket":
		err = socketChild(os.Stdin, os.Stdout)
	case "waiters":
		err = waitersChild(os.Stdin, os.Stdout)
	case "holders":
		err = holdersChild(os.Stdin, os.Stdout)
	case "readers":
		err = readersChild(os.Stdin, os.Stdout)
	case "voter":
		err = voterChild(os.Stdin, os.Stdout)
	case "programs":
		err = programsChild(os.Stdin, os.Stdout)
	case "spinner":
		err = spinnerChild(os.Stdin)
	case "survivor":
		err = survivorChild(os.Stdin, os.Stdout)
	case "peer":
		err = peerChild(os.Stdin, os.Stdout)
	}
	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", role, err)
		os.Exit(1)
	}
}

// startChild starts a process in a role. It ends when its input does.
func startChild(b *testing.B, role string, env ...string) *child.Process {
	b.Helper()
	return startOn(b, 0, role, env...)
}

// startOn starts it on a core of its own, the first is 1; on any if that is 0.
func startOn(b *testing.B, core int, role string, env ...string) *child.Process {
	b.Helper()
	cmd := child.Self()
	cmd.Stderr = os.Stderr
	var p *child.Process
	if err := onCores(core, core, func() { p = child.Start(b, cmd, append(env, childEnv+"="+role)...) }); err != nil {
		b.Fatal(err)
	}
	return p
}

// startServer starts a process that listens until the benchmark ends, and
// returns its address, the first thing that it says.
func startServer(b *testing.B, role string) (c *child.Process, addr string) {
	b.Helper()
	c = startChild(b, role)
	b.Cleanup(c.Finish)
	return c, c.Line()
}

// startFloor returns a function that makes one round trip of the floor.
func startFloor(b *testing.B) func() error {
	b.Helper()
	_, addr := startServer(b, "floor")
	stream, err := floor.Dial(addr)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { stream.Close() })
	return stream.RoundTrip
}

// sample is how long something took, each time. Of a ping-pong it is half of
// each round trip.
type sample []time.Duration

// report adds quantiles to the benchmark's figures.
func (o sample) report(b *testing.B, prefix string) {
	b.ReportMetric(float64(o.quantile(0.5).Nanoseconds())/1e3, prefix+"p50-us")
	b.ReportMetric(float64(o.quantile(0.99).Nanoseconds())/1e3, prefix+"p99-us")
}

func (o sample) quantile(q float64) time.Duration {
	slices.Sort(o)
	return o[min(len(o)-1, int(q*float64(len(o))))]
}

// measure returns half of each of n round trips, after some that do not count.
func measure(n int, roundTrip func() error) (sample, error) {
	for range 200 {
		if err := roundTrip(); err != nil {
			return nil, err
		}
	}
	times := make(sample, 0, n)
	for range n {
		start := time.Now()
		if err := roundTrip(); err != nil {
			return nil, err
		}
		times = append(times, time.Since(start)/2)
	}
	return times, nil
}
