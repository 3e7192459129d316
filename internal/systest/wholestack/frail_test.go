package wholestack

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/virtual"
)

// This file has the cluster, the faults and the repairs of the runs with bad disks.

const (
	// lateReplacement lets a probe find out what works before a dead voter is replaced.
	lateReplacement = 80 * time.Second
	// diskNotice is how long a peer may take to notice a disk that hangs or is read-only.
	diskNotice = 12 * time.Second
)

func TestFrailStack(t *testing.T) {
	playSeeds(t, seeds(longtest.Rounds(1, 48, 400), 198, 331, 379), withBadDisks, []string{
		"read-only disk", "full disk", "hung disk", "dead peer", "broken link", "disk repaired alone",
		"yes: survives", "yes: can stop", "no: can stop", "yes: change", "no: change", "advised repair",
	})
}

func withBadDisks(t *testing.T, seed uint64) (*run, func()) {
	r := &run{journal: newJournal(), seed: seed, rng: rand.New(rand.NewPCG(seed, 1)), managed: true, tracer: newTracer()}
	r.wanted, r.names = pick(r.rng, []int{3, 3, 5}), slices.Sorted(maps.Keys(virtual.Peers(3+r.rng.IntN(3))))
	r.cluster = conchtest.NewInvited(t, len(r.names), r.configureInvited, func(c *conch.Config) { c.ReplaceAfter = lateReplacement })
	r.connect()
	o := newOperator(r)
	o.disks = make(map[string]virtual.DiskFault)
	return r, o.playFrail
}

// playFrail has an episode for each kind of answer. The change comes last, because it may remove members.
func (o *operator) playFrail() {
	defer o.mendDisks(o.names...) // A peer with a hung disk cannot be closed.
	o.checkHealthy()
	for _, o.trial = range []func(string){o.trySurvives, o.tryCanStop, pick(o.rng, []func(string){o.tryHandOver, o.tryHandOver, o.tryAutopilot, nil}), o.tryChange} {
		o.spoilDisks()
		o.breakMachines()
		if o.probe(true); !o.failed() {
			o.followManual()
		}
		if o.failed() {
			return
		}
	}
}

// spoilDisks lets some disks fail, and the peers notice that. A spare writes nothing, so it can notice
// only a read-only disk.
func (o *operator) spoilDisks() {
	needsWrite := o.rng.IntN(2) == 0
	for _, peer := range shuffled(o.rng, o.names)[:pick(o.rng, []int{0, 0, 1, 1, 1, 1, 1, 2, 2, 3})] {
		fault := virtual.ReadOnly
		if slices.Contains(o.voters(), peer) {
			fault = pick(o.rng, []virtual.DiskFault{virtual.ReadOnly, virtual.NoSpace, virtual.Hung})
		}
		o.count(string(fault) + " disk")
		o.logf("* the disk of %s is %s", peer, fault)
		o.world.SetDiskFault(peer, fault)
		o.disks[peer], needsWrite = fault, needsWrite || fault != virtual.ReadOnly
	}
	if needsWrite {
		o.logf("* write: %v", o.jobAt(pick(o.rng, o.names), o.freshLock()))
	}
	o.wait(diskNotice)
}

// breakMachines stops up to two peers or links.
func (o *operator) breakMachines() {
	for range pick(o.rng, []int{0, 0, 1, 1, 1, 2}) {
		if pair := shuffled(o.rng, o.names); o.rng.IntN(2) == 0 {
			o.count("dead peer")
			o.stop(pair[0])
		} else {
			o.count("broken link")
			o.logf("* cut %s from %s", pair[0], pair[1])
			o.world.SetCut(pair[0], pair[1], true)
		}
	}
}

// running lists the members whose peers run.
func (o *operator) running() []string {
	return slices.DeleteFunc(slices.Clone(o.names), func(peer string) bool { return o.cluster.Peer(peer).Err() != nil })
}

// sound lists the members whose peers run on a good disk.
func (o *operator) sound() []string {
	return slices.DeleteFunc(o.running(), func(peer string) bool { return o.disks[peer] != virtual.NoFault })
}

func (o *operator) mendDisks(peers ...string) {
	for _, peer := range peers {
		o.world.SetDiskFault(peer, virtual.NoFault)
		delete(o.disks, peer)
	}
}

// followManual repairs the links, starts what is down, and stops a peer to repair its disk only as
// CanStop advises. That must lead to a healthy cluster.
func (o *operator) followManual() {
	for !o.failed() {
		o.cluster.Heal()
		for _, peer := range o.names {
			if o.cluster.Peer(peer).Err() != nil {
				o.mendDisks(peer)
				o.start(peer)
			}
		}
		if o.wait(settling); len(o.sound()) == len(o.names) {
			o.checkHealthy()
			return
		}
		if err := eventually(o.stopForRepair); err != nil {
			o.failf("no disk can be repaired: %v", err)
		}
	}
}

// stopForRepair makes sure that a peer with a bad disk is down, or returns why none may stop.
func (o *operator) stopForRepair(context.Context) (refusal error) {
	if o.cluster.Heal(); len(o.running()) < len(o.names) {
		return nil
	}
	bad := slices.DeleteFunc(o.running(), func(peer string) bool { return o.disks[peer] == virtual.NoFault })
	for _, peer := range shuffled(o.rng, bad) {
		switch answer := o.cluster.Peer(peer).Status().CanStop(); {
		case answer.Safe, strings.Contains(answer.Reason, "stop the peer when no job runs"):
			o.count("disk repaired alone")
			o.stop(peer)
			return nil
		case strings.Contains(answer.Reason, "together"):
			o.count("disks repaired together")
			for _, peer := range bad {
				o.stop(peer)
			}
			return nil
		default:
			refusal = fmt.Errorf("%s must not stop: %s", peer, answer.Reason)
		}
	}
	return refusal
}

// checkHealthy checks that each member runs a job, and counts on all voters.
func (o *operator) checkHealthy() {
	o.awaitReady()
	for _, peer := range o.names {
		if err := o.jobAt(peer, o.freshLock()); err != nil {
			o.failf("%s runs no job, although nothing is broken: %v", peer, err)
		}
		err := eventually(func(context.Context) error {
			if h := o.cluster.Peer(peer).Health(); h.Survives != (len(h.Voters)-1)/2 {
				return fmt.Errorf("%s says %+v", peer, h)
			}
			return nil
		})
		if err != nil {
			o.failf("a minute after the last repair, %v", err)
		}
	}
	o.awaitRest()
}
