package chaos

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/conchlock/conch"
	remote "github.com/conchlock/conch/client"
	"github.com/conchlock/conch/view"
)

// This file makes the cluster as conch init and conch join do: the first peer calls conch.Init, and
// every other one brings an invitation. The cluster then encrypts its links and chooses its voters by
// itself. A peer that has lost its directory joins again with a new invitation.

// joins makes a peer one that founds the cluster or is invited to it.
func (a *arena) joins(p *process) {
	c := &p.task.Config
	c.Advertise, c.Peers = c.Peers[p.name], nil
	if p.task.Founds = p.index == 0; p.task.Founds {
		c.VoterCount, c.ReplaceAfter = a.wantVoters, 2*ttl // Some faults last longer, so spares get votes.
	}
}

// members returns a client of all peers.
func (a *arena) members() (*remote.Client, error) {
	var addrs []string
	for _, p := range a.peers {
		addrs = append(addrs, "unix:"+serviceSocket(a.dir, p.name))
	}
	return remote.New(remote.Config{Addr: strings.Join(addrs, ",")})
}

// invite gives a peer an invitation, if it needs one to start.
func (a *arena) invite(p *process) error {
	if !a.invited || p.task.Founds || p.task.Invitation != "" {
		return nil
	}
	c, err := a.members()
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(a.t.Context(), endsWithin)
	defer cancel()
	for {
		if p.task.Invitation, err = c.Invite(ctx, conch.Invite{}, conch.Request{By: "chaos"}); err == nil {
			return nil
		}
		if !pause(ctx, ttl/10) { // The cluster may be in the middle of a change of its own.
			return fmt.Errorf("no invitation for %s: %w", p.name, err)
		}
	}
}

// complete waits until a cluster of invited peers has, by itself, all of them as members and all its
// voters up. It then survives the next fault.
func (a *arena) complete(ctx context.Context) error {
	if !a.invited {
		return nil
	}
	c, err := a.members()
	if err != nil {
		return err
	}
	defer c.Close()
	for {
		v, err := c.Voters(ctx)
		voters := slices.DeleteFunc(slices.Clone(v.Members), func(m view.Member) bool { return !m.Voter })
		if err == nil && len(v.Members) == len(a.peers) && len(voters) == a.wantVoters && v.Survives == a.wantVoters/2 && !v.Undecided {
			a.say("version %d: %s", v.Version, v.Summary())
			return nil
		}
		if !pause(ctx, ttl/10) {
			return fmt.Errorf("the cluster has not got its %d voters by itself: %+v, %v", a.wantVoters, v, err)
		}
	}
}
