package service_test

import (
	"errors"
	"testing"
	"testing/synctest"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/client"
	"github.com/conchlock/conch/internal/peer/audit"
	"github.com/conchlock/conch/internal/peer/join"
	"github.com/conchlock/conch/internal/sys/env"
)

// inviteUnlimited returns a credential without rights of its own, as clusters have them from earlier releases.
func (p *pinned) inviteUnlimited(name string) string {
	member := env.Open(p.peers["a"]).Member
	return sure(member.InviteClient(p.t.Context(), join.ClientInvite{Name: name}, audit.Author{By: "test"}))(p.t)
}

func TestNewCredentialCannotEndHolds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, ctx := newPinned(t).start("a"), t.Context()
		operator := conch.ClientInvite{Name: "operator", Rights: []string{"take", "ask", "end"}}
		someLocks := conch.ClientInvite{Name: "some", Locks: []string{"some"}}
		for _, c := range []struct {
			name, credential string
			want             error
		}{
			{"default", p.invite("default"), client.ErrDenied},
			{"some", sure(p.peers["a"].InviteClientWith(ctx, someLocks, tester()))(t), client.ErrDenied},
			{"operator", sure(p.peers["a"].InviteClientWith(ctx, operator, tester()))(t), nil},
			{"unlimited", p.inviteUnlimited("unlimited"), nil},
		} {
			remote, why := p.client(client.Config{Credential: c.credential}), conch.Request{By: "test", Reason: "test"}
			hold := sure(remote.Mutex(c.name).Lock(ctx))(t)
			sure(remote.AskHolder(ctx, c.name, why))(t)
			if _, err := remote.EndHold(ctx, c.name, hold.Token(), why); !errors.Is(err, c.want) {
				t.Errorf("the credential %s ends a hold with %v, want %v", c.name, err, c.want)
			}
		}
	})
}
