package join

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/membership"
	"github.com/conchlock/conch/internal/access/invite"
	"github.com/conchlock/conch/internal/peer/audit"
	"github.com/conchlock/conch/internal/peer/voters"
	"github.com/conchlock/conch/internal/rpc/fault"
	"github.com/conchlock/conch/internal/sys/backoff"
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
	Via      string
}

// Invite returns a new invitation once the voters have agreed on it.
func (m *Member) Invite(ctx context.Context, o Invite, by audit.Author) (string, error) {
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
	via, err := parseVia(o.Via, m.Info().Addr)
	if err != nil {
		return "", err
	}
	var made *invite.Invitation
	var madeAt string // The change that comes first may be the one that records this member's new address.
	dead := m.cluster.Load().Survey().DeadKeys()
	err = m.list(ctx, by, func(c algo.Configuration) (algo.Configuration, error) {
		if own, _ := c.Member(algo.PeerName(m.ownKeys().Name)); made == nil || made.CA != c.CA || madeAt != own.Addr {
			madeAt = own.Addr
			made = new(invite.New(invite.Prefer(via, m.addrs(living(c, dead)), invitedAddrs), c.CA, o.Reusable, time.Now()))
		}
		return voters.AddInvitation(c, listing(*made, uint32(max(o.Uses, 1)), via), time.Now())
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
	return slices.DeleteFunc(slices.Concat([]string{own.Addr}, voters, spares), func(addr string) bool { return addr == "" })
}

// living returns a configuration without the dead members, whose addresses are of no use in a secret.
func living(c algo.Configuration, dead []algo.Key) algo.Configuration {
	c.Members = slices.DeleteFunc(slices.Clone(c.Members), func(o algo.Member) bool { return slices.Contains(dead, o.Key) })
	return c
}

// parseVia reads the addresses that an operator wants in a secret. Their default port is that of own.
func parseVia(text, own string) ([]string, error) {
	_, port, _ := net.SplitHostPort(own)
	via, err := invite.ParseVia(text, port)
	if err != nil {
		return nil, refuseChange("--via: %v", err)
	}
	return via, nil
}

// Invitations lists the invitations that still admit machines, and then the clients.
func (m *Member) Invitations() ([]view.Invitation, error) {
	if m == nil {
		return nil, errUnpinned
	}
	s, list := m.cluster.Load().Survey(), []view.Invitation{}
	c, warnings := s.Configuration, make(map[algo.Key]string)
	for key, stale := range s.Stale() {
		warnings[key] = stale.String()
	}
	for _, i := range c.Invitations {
		v := view.Invitation{ID: i.Key.ID(), Created: time.Unix(i.Created, 0).UTC(), Reusable: i.Reusable, Addrs: i.Addrs, Warning: warnings[i.Key]}
		if !i.Reusable {
			v.Expires, v.Uses = time.Unix(i.Expires, 0).UTC(), int(i.Uses)
		}
		if voters.CheckInvitation(c, i.Key, time.Now()) == nil {
			list = append(list, v)
		}
	}
	for _, client := range c.Clients {
		list = append(list, view.Invitation{
			ID: client.Key.ID(), Client: client.Name, Created: time.Unix(client.Created, 0).UTC(), Limit: limitOf(client),
			Addrs: client.Addrs, Warning: warnings[client.Key],
		})
	}
	return list, m.cluster.Load().Node.Err()
}

// Leave removes this member. Its peer stops once a majority of the voters has stored that.
func (m *Member) Leave(ctx context.Context, by audit.Author) (view.Removed, error) {
	if m == nil {
		return view.Removed{}, errUnpinned
	}
	return m.Remove(ctx, []string{m.ownKeys().Name}, false, by)
}

// Remove deletes the keys of members. If they are compromised, the last version replaces the CA and
// revokes all invitations and credentials.
func (m *Member) Remove(ctx context.Context, names []string, compromised bool, by audit.Author) (view.Removed, error) {
	if m == nil {
		return view.Removed{}, errUnpinned
	}
	var removal voters.Removal
	for _, name := range names {
		if invite.Looks(name) || algo.PeerName(name).Check() != nil { // A secret must not be repeated.
			return view.Removed{}, refuseChange("that is not the name of a member: conch voters lists them")
		}
		removal.Names = append(removal.Names, algo.PeerName(name))
	}
	name := m.ownKeys().Name
	self := slices.Contains(names, name)
	switch {
	case len(names) == 0:
		return view.Removed{}, refuseChange("name a member: conch voters lists them")
	case self && compromised:
		return view.Removed{}, refuseChange("%s would make the new CA, and so would know its key: remove it at another member", name)
	case self && len(names) > 1:
		return view.Removed{}, refuseChange("%s is this machine: remove the others first, and then run conch leave", name)
	case self:
		m.leaving.Add(1)
		defer m.leaving.Add(-1)
	case compromised:
		var err error
		if removal.NewCA, err = m.newAuthority(); err != nil {
			return view.Removed{}, err
		}
	}
	var stranded []string
	if _, listed := m.Configuration().Member(algo.PeerName(name)); listed || !self { // Leave may be repeated.
		var err error
		if stranded, err = m.cluster.Load().Remove(ctx, removal, by); err != nil {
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
	result := view.Removed{Name: names[0], Names: names, Version: c.Version, NewCA: compromised, Stranded: stranded, Unaware: m.unaware(ctx, m.others(c), c.Version, compromised)}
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
				if !backoff.Sleep(ctx, confirmTime/10) {
					names[i] = string(other.Name)
					return
				}
			}
		})
	}
	calls.Wait()
	return slices.DeleteFunc(names, func(name string) bool { return name == "" })
}
