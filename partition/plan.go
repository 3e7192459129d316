package partition

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
)

// plan has the owner of each partition, or 0 for none. A replica is known by the token of its hold of the
// lock of the active replicas.
type plan []uint64

// rebalance returns a plan in which the shares of the replicas differ by at most one, and in which as few
// partitions as possible have another owner than in p. There must be at least one replica.
func (p plan) rebalance(replicas []uint64) plan {
	shares := make(map[uint64]int)
	for _, owner := range p {
		shares[owner]++
	}

	// The larger shares go to those that have the most already, and then to the first in the list.
	replicas = slices.Clone(replicas)
	slices.SortStableFunc(replicas, func(a, b uint64) int { return cmp.Compare(shares[b], shares[a]) })
	room := make(map[uint64]int)
	for i := range p {
		room[replicas[i%len(replicas)]]++
	}

	// Each replica keeps as many partitions as it has room for.
	next := make(plan, len(p))
	var free []int
	for partition, owner := range p {
		if room[owner] == 0 {
			free = append(free, partition)
			continue
		}
		next[partition] = owner
		room[owner]--
	}

	for _, replica := range replicas {
		for _, partition := range free[:room[replica]] {
			next[partition] = replica
		}
		free = free[room[replica]:]
	}
	return next
}

// planVersion is the version of storedPlan. Every later release must read it, and must write it while
// replicas of this release may be members. Fields can be added without a new version.
const planVersion = 1

// storedPlan is a plan as JSON in a note.
type storedPlan struct {
	Version  int      `json:"partition_plan"`
	Replicas []uint64 `json:"replicas"`
	Owners   []byte   `json:"owners"` // for each partition, an index into Replicas
}

// encode returns the note for a plan in which each partition has an owner.
func (p plan) encode() []byte {
	stored := storedPlan{Version: planVersion, Replicas: slices.Compact(slices.Sorted(slices.Values(p)))}
	for _, owner := range p {
		stored.Owners = append(stored.Owners, byte(slices.Index(stored.Replicas, owner)))
	}
	note, _ := json.Marshal(stored) // It cannot fail for these types.
	return note
}

// decode returns the plan in a note, or nil if the note is empty.
func decode(note []byte) (plan, error) {
	if len(note) == 0 {
		return nil, nil
	}

	var stored storedPlan
	err := json.Unmarshal(note, &stored)
	switch {
	case stored.Version > planVersion:
		return nil, fmt.Errorf("it is a plan of version %d, from a later release: upgrade this program", stored.Version)
	case err != nil || stored.Version != planVersion:
		return nil, errors.New("it is not a plan: if another program uses this lock, give the partitions another name")
	}

	p := make(plan, len(stored.Owners))
	for partition, index := range stored.Owners {
		if int(index) >= len(stored.Replicas) {
			return nil, fmt.Errorf("the plan is damaged: it lacks the owner of partition %d", partition)
		}
		p[partition] = stored.Replicas[index]
	}
	return p, nil
}
