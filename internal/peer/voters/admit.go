package voters

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
	"github.com/conchlock/conch/discovery"
)

// This file has the edits of a configuration that pins keys. They are pure, leave their argument
// as it is, and are meant for Cluster.Amend.

// The policy of a new cluster, unless its founder asks for another.
const (
	DefaultVoters       = 3
	DefaultReplaceAfter = 10 * time.Minute
)

// MinReplaceAfter is the shortest replace-after.
const MinReplaceAfter = time.Second

// keepExpired is how long an invitation stays listed after it has expired, so that a machine that
// shows it can be told why it is refused.
const keepExpired = 24 * time.Hour

// ErrNextBatch means that a machine cannot be admitted in the same version as the others. It can be
// in the next one.
var ErrNextBatch = errors.New("another voter rejoins first")

// Joiner is a machine that asks to become a member. The caller has checked that it has the private
// keys of both Key and Invitation, and that it answers at Addr.
type Joiner struct {
	Name       algo.PeerName
	Addr       string
	ClientAddr string
	Key        algo.Key
	NoVote     bool
	Invitation algo.Key
}

// Admit makes machines members without a vote, and spends their invitations. It returns an error or
// nil for each of them. A machine that is refused changes nothing.
//
// A machine that is a member with the same key is admitted again without an invitation. One that has
// the name and the address of a member, but another key, has lost its disk: the old key and its vote
// end together.
//
// Dead has the keys of the dead members, as from Survey.DeadKeys. Their names are free at any address,
// and a full list drops the first of them that has no vote.
func Admit(c algo.Configuration, joiners []Joiner, dead []algo.Key, now time.Time) (next algo.Configuration, refused []error) {
	next, refused = c, make([]error, len(joiners))
	for i, j := range joiners {
		admitted, err := admit(next, j, dead, now)
		before, _ := c.Member(j.Name)
		switch m, listed := next.Member(j.Name); {
		case err != nil:
			refused[i] = err
		case listed && m.Key != before.Key && m.Key != j.Key:
			refused[i] = fmt.Errorf("another machine is joining as %s: choose another name with --name", j.Name)
		case len(admitted.Voters()) < len(c.Voters())-1:
			refused[i] = ErrNextBatch
		default:
			next = admitted
		}
	}
	return next, refused
}

func admit(c algo.Configuration, j Joiner, dead []algo.Key, now time.Time) (algo.Configuration, error) {
	if err := errors.Join(j.Name.Check(), discovery.CheckAddr(j.Addr)); err != nil {
		return c, err
	}
	if err := discovery.CheckAddr(j.ClientAddr); err != nil && j.ClientAddr != "" {
		return c, fmt.Errorf("the address for clients: %w", err)
	}
	m, known := c.Member(j.Name)
	moves := j.Invitation != j.Key && c.Pins(algo.MemberKey, string(j.Name), j.Invitation) // Its old key serves as the invitation.
	if !moves && !c.Pins(algo.MemberKey, string(j.Name), j.Key) {
		var err error
		if c, err = spend(c, j.Invitation, now); err != nil {
			return c, err
		}
	}
	if !known && len(c.Members) >= membership.MaxMembers {
		var err error
		if c, err = makeRoom(c, dead); err != nil {
			return c, err
		}
	}
	switch {
	case !moves && known && m.Addr != j.Addr && (m.Key == j.Key && m.Votes || m.Key != j.Key && !slices.Contains(dead, m.Key)):
		return c, &nameTakenError{holder: m, freedByDeath: m.Key != j.Key}
	case known && m.Key == j.Key:
		m.Addr, m.ClientAddr = j.Addr, j.ClientAddr
	default:
		noVote := j.NoVote || m.NoVote
		m = algo.Member{Name: j.Name, Addr: j.Addr, ClientAddr: j.ClientAddr, Key: j.Key, NoVote: noVote}
	}
	c = with(c, m)
	return c, membership.Check(c)
}

// nameTakenError refuses a machine whose name belongs to a member at another address.
type nameTakenError struct {
	holder       algo.Member
	freedByDeath bool // The machine can have the name once that member counts as dead.
}

func (e *nameTakenError) Error() string {
	return e.taken() + fmt.Sprintf(" or, if that machine is gone, run conch remove %s", e.holder.Name)
}

func (e *nameTakenError) taken() string {
	return fmt.Sprintf("the name %s is taken by the member at %s: choose another with --name", e.holder.Name, e.holder.Addr)
}

// ExplainRefusal returns the text of an error from Admit. If a name is taken, it adds when that name is free.
func (s *Survey) ExplainRefusal(err error) string {
	e, ok := errors.AsType[*nameTakenError](err)
	if !ok || !e.freedByDeath {
		return err.Error()
	}

	left := max(s.deadAfter()-s.Peers[e.holder.Name].Absent, time.Second).Round(time.Second)
	return fmt.Sprintf("%s. If that machine is gone, its name is free in about %s, when it has been down for %s. To free the name now, run conch remove %s at a member",
		e.taken(), left, s.deadAfter(), e.holder.Name)
}

// makeRoom removes the first dead member without a vote.
func makeRoom(c algo.Configuration, dead []algo.Key) (algo.Configuration, error) {
	for _, key := range dead {
		if i := slices.IndexFunc(c.Members, func(m algo.Member) bool { return m.Key == key && !m.Votes }); i >= 0 {
			return without(c, c.Members[i].Name), nil
		}
	}
	return c, fmt.Errorf("the cluster has %d members, and no more are allowed: take some out with conch remove, or let this machine be a client", len(c.Members))
}

// CheckInvitation returns why an invitation admits nobody, or nil.
func CheckInvitation(c algo.Configuration, key algo.Key, now time.Time) error {
	_, err := spend(c, key, now)
	return err
}

// spend counts one use of an invitation.
func spend(c algo.Configuration, key algo.Key, now time.Time) (algo.Configuration, error) {
	const fix = "get a new one with conch invite at a member"
	i := slices.IndexFunc(c.Invitations, func(i algo.Invitation) bool { return i.Key == key })
	if i < 0 {
		return c, fmt.Errorf("the invitation %s was revoked, or expired long ago: %s", key.ID(), fix)
	}
	switch invitation := c.Invitations[i]; {
	case invitation.Reusable:
		return c, nil
	case invitation.Uses == 0:
		return c, fmt.Errorf("the invitation %s has been used: %s", key.ID(), fix)
	case now.Unix() >= invitation.Expires:
		return c, fmt.Errorf("the invitation %s expired at %s: %s", key.ID(), time.Unix(invitation.Expires, 0).UTC().Format(time.RFC3339), fix)
	}
	c.Invitations = slices.Clone(c.Invitations)
	c.Invitations[i].Uses--
	return c, nil
}

// AddInvitation lists an invitation, unless its key is listed. It drops those that expired long ago
// and, if the list is full, all that admit nobody.
func AddInvitation(c algo.Configuration, invitation algo.Invitation, now time.Time) (algo.Configuration, error) {
	if c.Pins(algo.InvitationKey, invitation.Key.ID(), invitation.Key) {
		return c, nil
	}
	full := len(c.Invitations) >= membership.MaxInvitations
	kept := slices.DeleteFunc(slices.Clone(c.Invitations), func(i algo.Invitation) bool {
		return !i.Reusable && (now.Add(-keepExpired).Unix() >= i.Expires || full && CheckInvitation(c, i.Key, now) != nil)
	})
	if len(kept) >= membership.MaxInvitations {
		return c, refuse("%d invitations are open, and no more are allowed: withdraw some with conch invite --revoke, or use one that is reusable", len(kept))
	}
	c.Invitations = append(kept, invitation)
	return c, nil
}

// AddClient lists a client, unless it is listed with that key.
func AddClient(c algo.Configuration, client algo.Client) (algo.Configuration, error) {
	switch err := algo.PeerName(client.Name).Check(); {
	case err != nil:
		return c, refuse("the name of a client follows the rules for peers: %v", err)
	case c.Pins(algo.ClientKey, client.Name, client.Key):
		return c, nil
	case len(c.Clients) >= membership.MaxClients:
		return c, refuse("the cluster has %d clients, and no more are allowed: withdraw some with conch invite --revoke, or let workers share a credential", len(c.Clients))
	}
	c.Clients = append(slices.Clip(c.Clients), client)
	return c, nil
}

// Revoke withdraws the invitation or client whose key has that ID, or all clients of that name.
func Revoke(c algo.Configuration, idOrName string) (algo.Configuration, error) {
	next := c
	next.Invitations = slices.DeleteFunc(slices.Clone(c.Invitations), func(i algo.Invitation) bool { return i.Key.ID() == idOrName })
	next.Clients = slices.DeleteFunc(slices.Clone(c.Clients), func(cl algo.Client) bool { return cl.Key.ID() == idOrName || cl.Name == idOrName })
	if next.Policy.Equal(c.Policy) {
		// The argument is not repeated, because it may be a whole invitation, which is a secret.
		return c, refuse("no invitation or client has that ID or name: conch invite --list shows them")
	}
	return next, nil
}
