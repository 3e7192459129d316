package relay_test

import (
	"fmt"
	"testing"

	"github.com/conchlock/conch/algo"
)

// trio is three voters whose messages arrive at once.
type trio map[algo.PeerName]*alone

func (t trio) step(at algo.PeerName, in algo.Input) (extended int) {
	for _, o := range t[at].outputs(in) {
		switch o.Kind {
		case algo.Send:
			extended += t.step(o.To, algo.Input{Kind: algo.Receive, Lock: o.Lock, From: at, Message: o.Message})
		case algo.Extend:
			extended++
		}
	}
	return extended
}

// pass lets time pass, and returns how many leases were extended.
func (t trio) pass(d algo.Duration) (extended int) {
	for _, a := range t {
		a.pass(d)
	}
	return t.step("a", algo.Input{Kind: algo.Tick}) + t.step("b", algo.Input{Kind: algo.Tick}) + t.step("c", algo.Input{Kind: algo.Tick})
}

// BenchmarkBundle is the time that three voters take together to renew one of 20,000 holds.
func BenchmarkBundle(b *testing.B) {
	t := trio{"a": newAlone("a", "b", "c"), "b": newAlone("b", "a", "c"), "c": newAlone("c", "a", "b")}
	for i := range 20_000 {
		t.step("a", algo.Input{Kind: algo.Acquire, Lock: fmt.Sprint("lock", i)})
	}
	t.pass(ttl / 2)
	t.pass(ttl / 3)
	t.pass(ttl / 3)
	extended := 0
	for b.Loop() {
		extended += t.pass(ttl / 3)
	}
	b.ReportMetric(float64(b.Elapsed())/float64(extended), "ns/hold")
}
