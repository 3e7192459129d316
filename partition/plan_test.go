package partition

import (
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

func sharesOf(p plan, replicas []uint64) map[uint64]int {
	shares := make(map[uint64]int)
	for _, r := range replicas {
		shares[r] = 0
	}
	for _, owner := range p {
		shares[owner]++
	}
	return shares
}

// fewestMoves returns how many partitions must move for even shares. Each replica can keep a small share, and
// as many of them as there are large shares can keep one more partition.
func fewestMoves(p plan, replicas []uint64) int {
	small, large := len(p)/len(replicas), len(p)%len(replicas)
	shares := sharesOf(p, replicas)
	var kept, above int
	for _, r := range replicas {
		kept += min(shares[r], small)
		if shares[r] > small {
			above++
		}
	}
	return len(p) - kept - min(above, large)
}

func TestRebalance(t *testing.T) {
	for seed := range longtest.Rounds[uint64](100, 500, 5000) {
		random := rand.New(rand.NewPCG(seed, 0))
		p := make(plan, 1+random.IntN([]int{4, 40, MaxPartitions}[seed%3]))
		var replicas []uint64
		var last uint64

		for range 30 {
			gone := random.IntN(min(4, len(replicas)+1))
			for range gone {
				i := random.IntN(len(replicas))
				replicas = slices.Delete(replicas, i, i+1)
			}
			come := max(random.IntN(5), 1-len(replicas))
			for range come {
				last++
				replicas = append(replicas, last)
			}

			before := slices.Clone(p)
			next := p.rebalance(replicas)
			sizes := slices.Collect(maps.Values(sharesOf(next, replicas)))
			if len(sizes) != len(replicas) || slices.Max(sizes) > slices.Min(sizes)+1 || !slices.Equal(p, before) {
				t.Fatalf("seed %d: %v becomes %v for %v, want even shares in a new plan", seed, before, next, replicas)
			}

			var moves int
			for i := range p {
				if next[i] == p[i] {
					continue
				}
				moves++
				needless := (come == 0 && slices.Contains(replicas, p[i])) || (gone == 0 && next[i] <= last-uint64(come))
				if needless {
					t.Fatalf("seed %d: partition %d moves from %d to %d, although %d came and %d went", seed, i, p[i], next[i], come, gone)
				}
			}
			if want := fewestMoves(p, replicas); moves != want {
				t.Fatalf("seed %d: %v becomes %v with %d moves, want %d", seed, p, next, moves, want)
			}
			p = next
		}
	}
}

func TestLargestPlanFitsIntoNote(t *testing.T) {
	var replicas []uint64
	for i := range uint64(MaxReplicas) {
		replicas = append(replicas, 1<<53-1-i)
	}
	p := make(plan, MaxPartitions).rebalance(replicas)

	note := p.encode()
	got, err := decode(note)
	if len(note) > conch.MaxNote || err != nil || !slices.Equal(got, p) {
		t.Errorf("the note has %d bytes, and is read as %v, %v", len(note), got, err)
	}
}

// TestStoredPlan opens a note that clusters have stored. Never change the file.
func TestStoredPlan(t *testing.T) {
	note, err := os.ReadFile("testdata/plan-v1.json")
	if err != nil {
		t.Fatal(err)
	}

	want := plan{7, 12, 1<<53 - 1, 12, 7}
	if got, err := decode(note); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v, want %v", got, err, want)
	}
	if got := want.encode(); string(got) != string(note) {
		t.Errorf("the plan is written as %s, but running replicas read %s", got, note)
	}
}

func TestWrongNotes(t *testing.T) {
	for note, want := range map[string]string{
		"10.0.0.1:8080":       "not a plan",
		"null":                "not a plan",
		`{"owners":"AA=="}`:   "not a plan",
		`{"partition_plan":1`: "not a plan",
		`{"partition_plan":1,"replicas":[-1],"owners":"AA=="}`: "not a plan",
		`{"partition_plan":1,"replicas":[7],"owners":"AAE="}`:  "owner of partition 1",
		`{"partition_plan":2,"replicas":"other"}`:              "later release",
	} {
		if p, err := decode([]byte(note)); p != nil || err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, %v, want an error with %q", note, p, err, want)
		}
	}
}
