package wholestack

import (
	"context"
	"fmt"
	"slices"
)

// settling is how long peers may take to notice a fault or its end, and to vote again after a crash.
const settling = 2 * longestTTL

// awaitReady checks that every peer becomes ready in a cluster without faults. Then it leaves the
// voters time to copy the notes that they lack.
func (o *operator) awaitReady() {
	err := eventually(func(context.Context) error {
		for _, peer := range o.cluster.Peers() {
			if err := peer.Ready(); err != nil && slices.Contains(o.names, peer.Name()) {
				return fmt.Errorf("%s is not ready: %w", peer.Name(), err)
			}
		}
		return nil
	})
	if err != nil {
		o.failf("a minute after the last repair, %v", err)
	}
	o.wait(longestTTL + o.copyTime())
}

// probe checks that every peer that says it is ready grants a lock. If mayStop is set, it then asks
// one of these peers what the cluster can spare, and tries the answer.
func (o *operator) probe(mayStop bool) {
	if o.wait(settling); o.invited() {
		o.awaitRest()
	}
	var ready []string
	for _, peer := range o.cluster.Peers() {
		err := peer.Ready()
		if o.logf("* readiness of %s: %v", peer.Name(), err); err == nil {
			ready = append(ready, peer.Name())
		}
	}
	if o.managed && slices.Contains(ready, o.wiped) && slices.Contains(o.voters(), o.wiped) {
		o.failf("%s is ready, although it has lost its vote with its disk", o.wiped)
	}
	for _, peer := range ready {
		o.count("ready peer")
		if err := o.lockOnce(peer); err != nil {
			o.failf("%s is ready, but grants no lock: %v", peer, err)
		}
	}
	if len(ready) == 0 || !mayStop {
		return
	}
	if peer := pick(o.rng, ready); o.trial != nil {
		o.trial(peer)
	} else {
		o.trySurvival(peer, ready)
	}
}

// trySurvival stops as many other voters as a peer claims to survive, or as the readiness of all voters
// implies, and asks that peer for a plain lock.
func (o *operator) trySurvival(peer string, ready []string) {
	voters := o.voters()
	claimed := max(0, o.cluster.Peer(peer).Health().Survives)
	// An operator who restarts one voter at a time relies on this.
	if !slices.ContainsFunc(voters, func(v string) bool { return !slices.Contains(ready, v) || v != peer && !o.world.Reaches(peer, v) }) {
		claimed = max(claimed, (len(voters)-1)/2)
	}
	voters = slices.DeleteFunc(voters, func(v string) bool { return v == peer || v == o.wiped && o.managed || !o.world.Reaches(peer, v) })
	o.rng.Shuffle(len(voters), func(i, j int) { voters[i], voters[j] = voters[j], voters[i] })
	victims := voters[:min(claimed, len(voters))]
	for _, victim := range victims {
		o.stop(victim)
	}
	if len(victims) > 0 {
		o.count("survival")
		if err := o.lockOnce(peer); err != nil {
			o.failf("%s was said to survive %d failures, but grants no lock without %v: %v", peer, claimed, victims, err)
		}
	}
}

// freshLock returns the name of a lock that nobody has used before.
func (o *operator) freshLock() string {
	o.probes++
	return fmt.Sprintf("probe/%d", o.probes)
}

// lockOnce takes and releases a fresh lock.
func (o *operator) lockOnce(peer string) error {
	return o.lockAt(peer, o.freshLock())
}

func (o *operator) lockAt(peer, lock string) error {
	return within(3*longestTTL, func(ctx context.Context) error {
		h, err := o.cluster.Peer(peer).Mutex(lock).Lock(ctx)
		if err != nil {
			return err
		}
		return h.Unlock()
	})
}
