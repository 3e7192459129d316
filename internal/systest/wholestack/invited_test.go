package wholestack

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/view"
)

// This file has what the operator does differently in a cluster that machines join by invitation,
// and whose votes move by themselves.

const (
	replaceAfter = 6 * time.Second
	// restTime is longer than any pause between two automatic changes.
	restTime = replaceAfter + 7*longestTTL
	maxPeers = 7
)

// foundCluster starts a cluster by invitation.
func (r *run) foundCluster(t *testing.T) {
	r.wanted = pick(r.rng, []int{3, 3, 3, 5})
	r.cluster = conchtest.NewInvited(t, 1, r.observe, r.configureInvited)
	r.growFromFounder(t)
	var err error
	if r.invitation, err = r.cluster.Peer("a").Invite(t.Context(), conch.Invite{Reusable: true}, request()); err != nil {
		t.Fatal(err)
	}
}

func (r *run) configureInvited(c *conch.Config) {
	c.TTL, c.VoterCount, c.ReplaceAfter = firstTTL, r.wanted, replaceAfter
	c.Logger = slog.New(slog.NewTextHandler(r, &slog.HandlerOptions{Level: slog.LevelWarn}))
}

// eraseDisk stops a voter, and makes it the empty machine.
func (o *operator) eraseDisk(voter string) {
	o.empty = voter
	o.count("wipe")
	o.stop(voter)
	o.logf("* erase the disk of %s", voter)
	o.cluster.Wipe(voter)
}

// beginEpisode may begin an episode with a lost disk, a new machine or a long outage. It reports
// whether it did.
// A disk is lost only at that time, because later the cluster may be passing through two voters.
func (o *operator) beginEpisode() bool {
	switch draw := o.rng.IntN(6); {
	case draw < 2:
		o.eraseDisk(pick(o.rng, o.voters()))
	case draw == 2 && len(o.names) < maxPeers:
		o.empty = string(rune('a' + len(o.names)))
	case draw < 5:
		o.longOutage(pick(o.rng, o.voters()))
		return true
	default:
		return false
	}
	if o.rng.IntN(2) == 0 {
		o.finishJoin()
	} else {
		o.interruptedJoin()
	}
	return true
}

// longOutage takes a voter away until it is about to be replaced, so that later faults hit that change.
func (o *operator) longOutage(voter string) {
	if o.rng.IntN(2) == 0 {
		o.stop(voter)
	} else {
		o.logf("* isolate %s", voter)
		o.cluster.Cut(voter)
	}
	o.wait(replaceAfter + time.Duration(o.rng.Int64N(int64(3*firstTTL))))
}

// interruptedJoin lets the empty machine try to join while faults occur, and stops it at a random time.
func (o *operator) interruptedJoin() {
	name, after, limit := o.empty, upTo(o.rng, 30*time.Second), upTo(o.rng, 20*time.Second)
	o.background.Go(func() {
		o.wait(after)
		err := within(limit, func(ctx context.Context) error {
			peer, err := o.world.Join(ctx, conch.Config{Name: name, Invitation: o.invitation})
			if err == nil {
				err = peer.Close()
			}
			return err
		})
		o.logf("* %s has tried to join for up to %v: %v", name, limit, err)
	})
}

// finishJoin starts the empty machine in a cluster without faults.
func (o *operator) finishJoin() {
	name := o.empty
	o.empty = ""
	if slices.Contains(o.names, name) {
		o.count("rejoin")
		o.start(name)
		return
	}
	o.count("join")
	o.logf("* add the machine %s", name)
	o.cluster.Add(name)
	o.names = append(o.names, name)
}

// awaitInviters waits until all peers that run could invite a machine.
func (o *operator) awaitInviters() {
	err := eventually(func(context.Context) error {
		for _, name := range o.names {
			if h := o.cluster.Peer(name).Health(); name != o.empty && !canInvite(h) {
				return fmt.Errorf("%s has no majority that can store: %s", name, h)
			}
		}
		return nil
	})
	if err != nil {
		o.failf("a minute after the last repair, %v", err)
	}
}

// canInvite reports whether a majority votes and stores. A disk counts as failing for up to a second
// after its repair.
func canInvite(h view.Health) bool {
	storing := slices.DeleteFunc(slices.Clone(h.Voters), func(v view.Voter) bool { return !v.Votes || v.Failing })
	return h.Majority && len(storing) > len(h.Voters)/2
}

// awaitRest checks that the automatic changes come to an end, whatever is broken.
func (o *operator) awaitRest() {
	for range 10 {
		before := o.latest().Version
		if o.wait(restTime); o.latest().Version == before {
			return
		}
	}
	o.failf("the configuration keeps changing, and is in version %d", o.latest().Version)
}

// checkVoters checks that a cluster without faults has as many voters as it wants and can have.
func (o *operator) checkVoters() {
	err := eventually(func(context.Context) error {
		v := o.latest()
		willing := len(slices.DeleteFunc(slices.Clone(v.Members), func(m view.Member) bool { return m.NoVote }))
		if want := min(o.wanted, willing); len(v.Members) != len(o.names) || len(o.voters()) != want || v.Undecided {
			return fmt.Errorf("the cluster should have %d members and %d voters, but has %+v", len(o.names), want, v)
		}
		return nil
	})
	if err != nil {
		o.failf("a minute after the last repair, %v", err)
	}
}

// Write gets the log of the peers, and records the automatic changes.
func (r *run) Write(line []byte) (int, error) {
	if _, step, found := strings.Cut(strings.TrimSpace(string(line)), `cluster was done" `); found {
		if r.logf("* %s", step); strings.Contains(step, "has been down") {
			r.count("automatic replacement")
		}
	}
	return len(line), nil
}
