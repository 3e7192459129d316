package join

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
	"github.com/conchlock/conch/internal/fault"
	"github.com/conchlock/conch/internal/invite"
	"github.com/conchlock/conch/internal/records"
	"github.com/conchlock/conch/internal/voters"
	"github.com/conchlock/conch/view"
)

// This file has what an operator does to a cluster. On a nil Member, each method fails with
// fault.ErrUnmanaged. The changes are recorded in the audit log.

const (
	// invitedAddrs is the number of addresses in an invitation, which has to stay short.
	invitedAddrs = 5
	// confirmTime is how long a removal or a revocation waits for the other members to know of it.
	confirmTime = 3 * time.Second
)

var errUnpinned = fault.Errorf(fault.ErrUnmanaged, "this cluster was not made with conch init, so it has no invitations: use conch voters to change its members, and conch tls for certificates")

func refuseChange(format string, args ...any) error {
	return fault.Errorf(fault.ErrRefusedChange, "%v: "+format, append([]any{fault.ErrRefusedChange}, args...)...)
}

// Invite is conch.Invite.
type Invite struct {
	Reusable bool
	Uses     int
}

// Invite returns a new invitation once the voters have agreed on it.
func (m *Member) Invite(ctx context.Context, o Invite, by records.Author) (string, error) {
	switch {
	case m == nil:
		return "", errUnpinned
	case m.Configuration().Local():
		return "", errLocal()
	case o.Uses < 0 || o.Uses > membership.MaxMembers:
		return "", refuseChange("an invitation admits 1 to %d machines, not %d", membership.MaxMembers, o.Uses)
	case o.Reusable && o.Uses > 0:
		return "", refuseChange("a reusable invitation admits any number of machines, so give it no number")
	}
	var made *invite.Invitation
	err := m.list(ctx, by, func(c algo.Configuration) (algo.Configuration, error) {
		if made == nil || made.CA != c.CA {
			made = new(invite.New(m.addrs(c), c.CA, o.Reusable, time.Now()))
		}
		return voters.AddInvitation(c, listing(*made, uint32(max(o.Uses, 1))), time.Now())
	})
	if err != nil {
		return "", err
	}
	return made.Encode(), nil
}

// addrs returns those for an invitation: this member's, then the voters', then the others'.
func (m *Member) addrs(c algo.Configuration) []string {
	own, _ := c.Member(algo.PeerName(m.ownKeys().Name))
	var voters, spares []string
	for _, other := range m.others(c) {
		if other.Votes {
			voters = append(voters, other.Addr)
		} else {
			spares = append(spares, other.Addr)
		}
	}
	all := slices.DeleteFunc(slices.Concat([]string{own.Addr}, voters, spares), func(addr string) bool { return addr == "" })
	return all[:min(len(all), invitedAddrs)]
}

// Invitations lists the invitations that still admit machines, and then the clients.
func (m *Member) Invitations() ([]view.Invitation, error) {
	if m == nil {
		return nil, errUnpinned
	}
	c, list := m.Configuration(), []view.Invitation{}
	for _, i := range c.Invitations {
		v := view.Invitation{ID: i.Key.ID(), Created: time.Unix(i.Created, 0).UTC(), Reusable: i.Reusable}
		if !i.Reusable {
			v.Expires, v.Uses = time.Unix(i.Expires, 0).UTC(), int(i.Uses)
		}
		if voters.CheckInvitation(c, i.Key, time.Now()) == nil {
			list = append(list, v)
		}
	}
	for _, client := range c.Clients {
		list = append(list, view.Invitation{ID: client.Key.ID(), Client: client.Name, Created: time.Unix(client.Created, 0).UTC(), Limit: limitOf(client)})
	}
	return list, m.cluster.Load().Node.Err()
}

// Leave removes this member. Its peer stops once a majority of the voters has stored that.
func (m *Member) Leave(ctx context.Context, by records.Author) (view.Removed, error) {
	if m == nil {
		return view.Removed{}, errUnpinned
	}
	return m.Remove(ctx, m.ownKeys().Name, false, by)
}

// Remove deletes a member's key. If the member is compromised, the same version replaces the CA and
// revokes all invitations and credentials.
func (m *Member) Remove(ctx context.Context, name string, compromised bool, by records.Author) (view.Removed, error) {
	if m == nil {
		return view.Removed{}, errUnpinned
	}
	removal := voters.Removal{Name: algo.PeerName(name)}
	if invite.Looks(name) || removal.Name.Check() != nil { // A secret must not be repeated.
		return view.Removed{}, refuseChange("that is not the name of a member: conch voters lists them")
	}
	self := name == m.ownKeys().Name
	switch {
	case self && compromised:
		return view.Removed{}, refuseChange("%s would make the new CA, and so would know its key: remove it at another member", name)
	case self:
		m.leaving.Add(1)
		defer m.leaving.Add(-1)
	case compromised:
		var err error
		if removal.NewCA, err = m.newAuthority(); err != nil {
			return view.Removed{}, err
		}
	}
	if _, listed := m.Configuration().Member(removal.Name); listed || !self { // Leave may be repeated.
		if _, err := m.cluster.Load().Remove(ctx, removal, by, func(view.Step) {}); err != nil {
			return view.Removed{}, err
		}
	}
	c := m.Configuration()
	patience, cancel := context.WithTimeout(ctx, handOverTime)
	defer cancel()
	if self && !m.handOver(patience, c) {
		return view.Removed{}, fault.Errorf(fault.ErrUndecided, "%s is no member in version %d, but too few of the voters have confirmed that. "+
			"Start the voters that are down, and leave this peer running: it stops by itself when they know", name, c.Version)
	}
	result := view.Removed{Name: name, Version: c.Version, NewCA: compromised, Unaware: m.unaware(ctx, m.others(c), c.Version, compromised)}
	for _, i := range c.Invitations {
		if i.Reusable {
			result.Reusable = append(result.Reusable, i.Key.ID())
		}
	}
	return result, nil
}

// unaware returns those of some members that do not confirm a version within confirmTime. If it has a new CA,
// they have to have its key, too.
func (m *Member) unaware(ctx context.Context, others []algo.Member, version uint64, newCA bool) []string {
	ctx, cancel := context.WithTimeout(ctx, confirmTime)
	defer cancel()
	names := make([]string, len(others))
	var calls sync.WaitGroup
	for i, other := range others {
		calls.Go(func() {
			for {
				if r, ok := m.ask(ctx, other.Addr, hasKey(other.Key)); ok && r.Version >= version && (!newCA || !r.LacksCA) {
					return
				}
				if !sleep(ctx, confirmTime/10) {
					names[i] = string(other.Name)
					return
				}
			}
		})
	}
	calls.Wait()
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}
