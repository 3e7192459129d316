package wholestack

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

const (
	// slowUplink is in bits a second. With firstTTL, it carries as much in a lease as 1 Mbit/s does by default.
	slowUplink = 2_500_000
	// bulkNotes is how many notes of the largest size the voters copy. They take longer than a TTL.
	bulkNotes = 200
)

func TestSlowStack(t *testing.T) {
	playSeeds(t, seeds(longtest.Rounds(0, 8, 24)), slow, []string{"hold", "backup", "memos", "ready peer", "choked uplink"})
}

// slow is the ordinary scenario with slow uplinks and a store that is full of notes. Every fourth
// cluster is one that machines join by invitation.
func slow(t *testing.T, seed uint64) (*run, func()) {
	r := newRun(t, seed, seed%4 == 3)
	if err := storeNotes(r.cluster.Peer("a"), bulkNotes); err != nil {
		t.Fatal(err)
	}

	r.limitUplinks(slowUplink)
	return r, r.play
}

// limitUplinks sets the uplinks of all machines, including those that have yet to join.
func (r *run) limitUplinks(bitsPerSecond int) {
	r.uplink = bitsPerSecond
	for i := range maxPeers {
		r.world.Limit(string(rune('a'+i)), bitsPerSecond)
	}
}

// copyTime returns how long the uplinks may take until each voter has sent the notes to all others.
func (r *run) copyTime() time.Duration {
	if r.uplink == 0 {
		return 0
	}
	const bits, margin = 8 * bulkNotes * conch.MaxNote, 2
	return margin * time.Duration(bits*(len(r.voters())-1)) * time.Second / time.Duration(r.uplink)
}

// choke makes the uplink of a peer far too slow, until the operator relieves it. Holds may be lost,
// but must not overlap.
func (o *operator) choke(peer string) {
	rate := 256_000 >> o.rng.IntN(6)
	o.count("choked uplink")
	o.logf("* limit the uplink of %s to %d bit/s", peer, rate)
	o.world.Limit(peer, rate)
	o.relieve = func() {
		o.world.Limit(peer, o.uplink)
		o.relieve = func() {}
	}
}

// storeNotes gives so many locks a note of the largest size.
func storeNotes(peer *conch.Peer, count int) error {
	setNote := func(ctx context.Context, h *conch.Hold) error { return h.SetNote(ctx, make([]byte, conch.MaxNote)) }
	for i := range count {
		if err := peer.Mutex(fmt.Sprint("bulk/", i)).DoHold(context.Background(), setNote); err != nil {
			return err
		}
	}
	return nil
}
