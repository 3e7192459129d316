package bench

import (
	"context"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/testkit/child"
)

// leaveNote leaves a note of so many bytes with a lock.
func leaveNote(ctx context.Context, mutex *conch.Mutex, size int) error {
	hold, err := mutex.Lock(ctx)
	if err != nil {
		return err
	}
	if err := hold.SetNote(ctx, make([]byte, size)); err != nil {
		return err
	}
	return hold.Unlock()
}

// BenchmarkSetNote measures SetNote with two other peers, in round trips to one of them.
// A majority of the peers also syncs the note to its disk.
func BenchmarkSetNote(b *testing.B) {
	roundTrip := startFloor(b)
	floorWay := measureFloor(b, roundTrip)
	config := conch.Config{Peers: addresses(b, 3)}
	var others []*child.Process
	for i, name := range []string{"b", "c"} {
		config.Name, config.Dir = name, b.TempDir()
		others = append(others, startPeer(b, i+1, peerTask{Config: config}))
	}
	config.Name, config.Dir = "a", b.TempDir()
	peer, err := conch.Join(b.Context(), config)
	if err != nil {
		b.Fatal(err)
	}
	defer peer.Close()
	if err := leaveNote(b.Context(), peer.Mutex("bench"), 1); err != nil { // when all have met
		b.Fatal(err)
	}
	hold, err := peer.Mutex("bench").Lock(b.Context())
	if err != nil {
		b.Fatal(err)
	}
	var took sample
	note := make([]byte, 100)
	for i := range b.N + 20 {
		start := time.Now()
		if err := hold.SetNote(b.Context(), note); err != nil {
			b.Fatal(err)
		}
		if i >= 20 {
			took = append(took, time.Since(start))
		}
	}
	floorWay = append(floorWay, measureFloor(b, roundTrip)...)
	took.report(b, "")
	floorWay.report(b, "floor-")
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(took.quantile(0.5))/float64(2*floorWay.quantile(0.5)), "p50/round-trip")
	for _, p := range others {
		p.Finish()
	}
}
