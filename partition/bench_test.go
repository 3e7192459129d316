//go:build unix

package partition_test

import (
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/partition"
)

// messages counts what the peers send to each other.
type messages struct{ atomic.Int64 }

func (*messages) Joined(*conch.Peer) {}

func (m *messages) Observe(e conch.Event) {
	if e.Kind == conch.Sent {
		m.Add(1)
	}
}

// BenchmarkSpread runs 1,024 partitions on 32 clients of three peers, in one process and in real time:
//
//	go test ./partition -run '^$' -bench Spread -benchtime 1x
func BenchmarkSpread(b *testing.B) {
	const replicas, rest = 32, 4 * ttl
	var sent messages
	s := newService(b, 3, partition.MaxPartitions, func(c *conch.Config) { c.Observer = &sent })
	s.stopping = 0

	for i := range replicas {
		s.client([]string{"a,b,c", "b,c,a", "c,a,b"}[i%3])
	}
	s.measure(b, "start")

	cpu, count := cpuTime(b), sent.Load()
	<-time.After(rest)
	b.ReportMetric(100*(cpuTime(b)-cpu).Seconds()/rest.Seconds(), "rest-%cpu")
	b.ReportMetric(float64(sent.Load()-count)/rest.Seconds(), "rest-msgs/s")
	s.expectMoves("rest", 0, 0, 0)

	s.stop(s.running[0])
	s.measure(b, "leave")
	s.client("a,b,c")
	s.measure(b, "join")
	b.ReportMetric(0, "ns/op")
}

// measure reports the time and the moves until the service has settled.
func (s *service) measure(b *testing.B, what string) {
	began := time.Now()
	for range time.Tick(20 * time.Millisecond) {
		if s.settled() || time.Since(began) > 2*time.Minute {
			break
		}
	}
	b.ReportMetric(time.Since(began).Seconds(), what+"-s")
	b.ReportMetric(float64(s.expect(0)), what+"-moves")
}

func cpuTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
