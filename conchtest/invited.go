package conchtest

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/peer/voters"
	"github.com/conchlock/conch/internal/virtual"
)

// NewInvited is like New for a cluster that "a" founds with conch.Init, and that the others join by
// invitation. It returns when the cluster has given out its votes. That takes several TTLs, so use
// virtual time.
//
// The configure functions may also set VoterCount, ReplaceAfter and NoVote, but not Voters. A peer
// that is started with an empty disk, by Add or after Wipe, gets an invitation from one that runs.
func NewInvited(t testing.TB, n int, configure ...func(*conch.Config)) *Cluster {
	t.Helper()
	c := newCluster(t, n, configure)
	c.invited = true
	founder, willing := c.prepare("a", nil), 1
	if _, err := c.world.Init(context.Background(), founder); err != nil {
		t.Fatalf("conchtest: %v", err)
	}
	c.start("a")
	for _, name := range slices.Sorted(maps.Keys(virtual.Peers(n)))[1:] {
		if !c.prepare(name, nil).NoVote {
			willing++
		}
		c.start(name)
	}
	want := min(cmp.Or(founder.VoterCount, voters.DefaultVoters), willing)
	ttl := c.Peer("a").Status().TTL
	deadline := time.Now().Add(time.Minute + 20*ttl)
	for slices.ContainsFunc(c.Peers(), func(p *conch.Peer) bool { return len(p.Health().Voters) < want || p.Ready() != nil }) {
		if time.Now().After(deadline) {
			t.Fatalf("conchtest: the cluster has not reached %d voters: %s", want, c.Peer("a").Health())
		}
		time.Sleep(ttl / 50)
	}
	c.Settle()
	return c
}

// join starts a peer, with a new invitation if it needs one.
func (c *Cluster) join(cfg conch.Config) (*conch.Peer, error) {
	if c.invited && cfg.Dir != "" {
		return nil, errors.New("the disks of NewInvited are in memory, so leave Dir alone")
	}
	if !c.invited || c.world.HasJoined(cfg.Name) {
		return c.world.Join(context.Background(), cfg)
	}
	err := errors.New("no peer runs that could invite " + cfg.Name)
	for _, inviter := range c.Peers() {
		if inviter.Err() != nil {
			continue
		}
		if cfg.Invitation, err = inviter.Invite(context.Background(), conch.Invite{}, conch.Request{By: "conchtest"}); err == nil {
			ctx, cancel := context.WithTimeout(context.Background(), time.Minute+20*inviter.Status().TTL)
			defer cancel()
			return c.world.Join(ctx, cfg)
		}
	}
	return nil, err
}
