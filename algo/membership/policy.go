package membership

import (
	"errors"
	"fmt"
	"slices"

	"github.com/conchlock/conch/algo"
)

// Limits of a policy.
const (
	MaxInvitations = 256
	MaxClients     = 1024
	MaxWantVoters  = 9
	MaxAddrs       = 3*MaxAddr + 2 // bytes in the Addrs of an invitation or a client
	MaxRights      = 512           // bytes in the Rights of a client
)

// checkPolicy is the part of Check for the fields of a cluster that pins keys.
func checkPolicy(c algo.Configuration) error {
	switch {
	case !c.PinsKeys():
		pinned := func(m algo.Member) bool {
			return m != algo.Member{Name: m.Name, Addr: m.Addr, Votes: m.Votes, ID: m.ID}
		}
		if !c.Policy.Equal(algo.Policy{}) || slices.ContainsFunc(c.Members, pinned) {
			return errors.New("it has no CA, but settings that need one")
		}
		return nil
	case len(c.Invitations) > MaxInvitations:
		return fmt.Errorf("it has %d invitations, and at most %d are allowed", len(c.Invitations), MaxInvitations)
	case len(c.Clients) > MaxClients:
		return fmt.Errorf("it has %d clients, and at most %d are allowed", len(c.Clients), MaxClients)
	case c.WantVoters%2 == 0 || c.WantVoters > MaxWantVoters:
		return fmt.Errorf("the wanted number of voters is %d, and must be odd and at most %d", c.WantVoters, MaxWantVoters)
	case c.ReplaceAfter < 0:
		return errors.New("replace-after is negative")
	}
	keys := []algo.Key{c.CA}
	for _, m := range c.Members {
		keys = append(keys, m.Key)
	}
	for _, i := range c.Invitations {
		if len(i.Addrs) > MaxAddrs {
			return fmt.Errorf("the addresses of the invitation %s are too long", i.Key.ID())
		}
		keys = append(keys, i.Key)
	}
	for _, client := range c.Clients {
		if err := algo.PeerName(client.Name).Check(); err != nil {
			return fmt.Errorf("client: %w", err)
		}
		if len(client.Addrs) > MaxAddrs || len(client.Rights) > MaxRights {
			return fmt.Errorf("the addresses or the rights of the client %s are too long", client.Name)
		}
		keys = append(keys, client.Key)
	}
	seen := map[algo.Key]bool{{}: true}
	for _, key := range keys {
		if seen[key] {
			return fmt.Errorf("the key %s is empty, or is listed twice", key.ID())
		}
		seen[key] = true
	}
	return nil
}
