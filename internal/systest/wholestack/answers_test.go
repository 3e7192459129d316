package wholestack

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/conchlock/conch"
)

// This file has the trials of probe, which act on what a peer says that the cluster can spare.

// jobAt runs a job that lasts long enough to need a renewal of its long lease.
func (o *operator) jobAt(peer, lock string) error {
	const lease = 10 * time.Second
	return within(2*lease, func(ctx context.Context) error {
		return o.cluster.Peer(peer).Mutex(lock).Do(ctx, func(ctx context.Context, _ conch.Token) error {
			pause(ctx, lease/4)
			return context.Cause(ctx)
		}, conch.Once("probe"), untilDone(), conch.WithLease(lease), noWarnings())
	})
}

// works returns the peers at which plain locks work, and those at which jobs do.
func (o *operator) works() map[string][]string {
	var mu sync.Mutex
	var all sync.WaitGroup
	works := make(map[string][]string)
	for _, peer := range o.running() {
		for what, try := range map[string]func(peer, lock string) error{"plain locks": o.lockAt, "jobs": o.jobAt} {
			lock := o.freshLock()
			all.Go(func() {
				if err := try(peer, lock); err != nil {
					o.logf("* %s at %s: %v", what, peer, err)
					return
				}
				mu.Lock()
				defer mu.Unlock()
				works[what] = append(works[what], peer)
			})
		}
	}
	all.Wait()
	return works
}

// keepsWorking calls act, which reports whether Conch has said yes. Whatever worked before must then
// still work: somewhere, and at each peer that has a good disk and no broken link.
func (o *operator) keepsWorking(answer string, act func() bool) {
	before := o.works()
	if !act() {
		o.count("no: " + answer)
		return
	}
	o.count("yes: " + answer)
	o.wait(settling)
	after := o.works()
	for what, peers := range before {
		if len(after[what]) == 0 {
			o.failf("%s work nowhere after a yes (%s)", what, answer)
		}
		for _, peer := range o.sound() {
			cutOff := slices.ContainsFunc(o.sound(), func(other string) bool { return !o.world.Reaches(peer, other) })
			if lost := slices.Contains(peers, peer) && !slices.Contains(after[what], peer); lost && !cutOff {
				o.failf("%s no longer work at %s after a yes (%s)", what, peer, answer)
			}
		}
	}
}

// runningVoters lists the voters that run, in random order.
func (o *operator) runningVoters() []string {
	return slices.DeleteFunc(shuffled(o.rng, o.voters()), func(peer string) bool { return o.cluster.Peer(peer).Err() != nil })
}

// trySurvives stops any voters, as many as the boldest peer says that the cluster survives. The question
// comes before any write, as in an idle cluster.
func (o *operator) trySurvives(string) {
	failures := 0
	for _, peer := range o.running() {
		failures = max(failures, o.cluster.Peer(peer).Health().Survives)
	}
	o.logf("* the cluster survives %d failures", failures)
	o.tryStops("survives", o.runningVoters()[:failures])
}

// tryCanStop stops one of the peers that say that they can stop.
func (o *operator) tryCanStop(string) {
	spared := slices.DeleteFunc(shuffled(o.rng, o.running()), func(peer string) bool {
		answer := o.cluster.Peer(peer).Status().CanStop()
		o.logf("* can %s stop: %+v", peer, answer)
		return !answer.Safe
	})
	o.tryStops("can stop", spared[:min(1, len(spared))])
}

func (o *operator) tryStops(answer string, peers []string) {
	if len(peers) == 0 {
		o.count("no: " + answer)
		return
	}
	o.keepsWorking(answer, func() bool {
		for _, peer := range peers {
			o.stop(peer)
		}
		return true
	})
}

// tryHandOver shuts down the voters with good disks one by one, until one of them hands over or the
// majority is lost.
func (o *operator) tryHandOver(string) {
	version := o.latest().Version
	for _, voter := range o.runningVoters() {
		if !slices.Contains(o.sound(), voter) || !o.cluster.Peer(voter).Health().Majority {
			continue
		}
		o.keepsWorking("hand-over", func() bool {
			version = o.latest().Version
			before := o.voters()
			o.logf("* stop %s", voter)
			o.cluster.Stop(voter)
			// A shutdown cannot be refused. Without a spare, the hand-over can only take the votes of
			// absent voters. That bridges no broken link, but must make the link's repair enough.
			isNew := func(name string) bool { return !slices.Contains(before, name) }
			if o.latest().Version > version && !slices.ContainsFunc(o.voters(), isNew) {
				o.cluster.Heal()
			}
			return o.latest().Version > version
		})
		if o.latest().Version > version {
			return
		}
	}
}

// tryAutopilot lets a voter die, unless one is dead. Nothing that the cluster then does may do harm.
func (o *operator) tryAutopilot(string) {
	if voters := o.runningVoters(); len(voters) == len(o.voters()) {
		o.stop(voters[0])
		o.wait(settling)
	}
	o.keepsWorking("autopilot", func() bool {
		o.wait(lateReplacement)
		o.awaitRest()
		return true
	})
}

// command is a change that an operator asks a peer for.
type command func(peer string) error

// tryChange asks for a change of the voters. After a refusal, it follows the advice until the change is done.
func (o *operator) tryChange(peer string) {
	stores := slices.DeleteFunc(o.voters(), func(voter string) bool { return !slices.Contains(o.sound(), voter) || !o.world.Reaches(peer, voter) })
	if change := o.drawCommand(peer); 2*len(stores) > len(o.voters()) {
		o.pursue(peer, change)
	} else { // No change is refused then, so only the way out is checked.
		o.count("change while most disks fail")
		err := change(peer)
		if o.logf("* result: %v", err); err != nil && strings.Contains(err.Error(), "repair that first") {
			o.count("advised repair")
		}
	}
}

var removalAdvice = regexp.MustCompile(`run conch remove ([a-e](?: [a-e])*) first`)

func (o *operator) pursue(peer string, change command) {
	var err error
	for range len(o.names) + 1 {
		o.keepsWorking("change", func() bool {
			err = change(peer)
			o.logf("* result: %v", err)
			return err == nil
		})
		if !errors.Is(err, conch.ErrRefusedChange) || o.failed() {
			break
		}
		if names := removalAdvice.FindStringSubmatch(err.Error()); names != nil && o.rng.IntN(4) > 0 {
			o.count("advised removal")
			o.pursue(peer, o.removal(false, strings.Fields(names[1])...))
		} else {
			o.followManual()
		}
	}
	if err != nil {
		o.failf("the advice does not lead to the change: %v", err)
	}
}

func (o *operator) drawCommand(peer string) command {
	voters := shuffled(o.rng, o.voters())
	spares := slices.DeleteFunc(shuffled(o.rng, o.names), func(name string) bool { return slices.Contains(voters, name) })
	commands := []command{o.removal(false, peer), o.removal(false, voters[0]), o.removal(voters[0] != peer, voters[0]), o.voting(conch.Change{Remove: voters[0]})}
	if len(spares) > 0 {
		commands = append(commands, o.voting(conch.Change{Add: spares[0]}), o.voting(conch.Change{Add: spares[0], Remove: voters[0]}))
	}
	if len(voters) > 3 {
		commands = append(commands, o.voting(conch.Change{Count: 3}))
	}
	return pick(o.rng, commands)
}

func (o *operator) voting(c conch.Change) command {
	return func(peer string) error { return o.apply(context.Background(), peer, c) }
}

// removal is conch remove or, at the member itself, conch leave. The machines are then switched off.
func (o *operator) removal(compromised bool, names ...string) command {
	return func(peer string) error {
		o.logf("* remove %v at %s, compromised %v", names, peer, compromised)
		if _, err := o.cluster.Peer(peer).RemoveSeveral(context.Background(), names, compromised, request()); err != nil {
			return fmt.Errorf("remove %v: %w", names, err)
		}
		for _, name := range names {
			o.stop(name)
		}
		o.names = slices.DeleteFunc(slices.Clone(o.names), func(name string) bool { return slices.Contains(names, name) })
		return nil
	}
}
