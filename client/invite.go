package client

import (
	"context"
	"errors"
	"fmt"
	"math"

	"connectrpc.com/connect/v2"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/fault"
	"github.com/conchlock/conch/internal/records"
	"github.com/conchlock/conch/internal/viewcodec"
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
	"github.com/conchlock/conch/proto/conch/v1/conchv1connect"
	"github.com/conchlock/conch/view"
)

// Invite returns an invitation for machines. See conch.Peer.Invite.
//
// This call, InviteClient, Invitations, Revoke, Remove and Leave fail with ErrDenied unless the
// program runs as root or as the peer's user, and uses the peer's socket. If the peer fails during a
// change, the error wraps both ErrNoPeer and conch.ErrUndecided.
func (c *Client) Invite(ctx context.Context, invite conch.Invite, r conch.Request) (string, error) {
	if invite.Uses < 0 || invite.Uses > math.MaxInt32 {
		return "", fmt.Errorf("conch: an invitation cannot have %d uses", invite.Uses)
	}
	answer, err := amend(ctx, c, conchv1connect.MembersClient.Invite, &conchv1.InviteRequest{Reusable: invite.Reusable, Uses: uint32(invite.Uses), Author: requester(r)})
	return answer.GetInvitation(), err
}

// InviteClient returns a value for Config.Credential. See conch.Peer.InviteClient.
func (c *Client) InviteClient(ctx context.Context, name string, r conch.Request) (string, error) {
	answer, err := amend(ctx, c, conchv1connect.MembersClient.InviteClient, &conchv1.InviteClientRequest{Name: name, Author: requester(r)})
	return answer.GetCredential(), err
}

// Invitations lists the open invitations and the clients. See conch.Peer.Invitations.
func (c *Client) Invitations(ctx context.Context) ([]view.Invitation, error) {
	ctx, cancel := during(ctx, c.ctx)
	defer cancel()
	_, list, err := c.invitations(ctx)
	return list, err
}

// Revoke withdraws an invitation or credential by its ID, or all credentials of a client by its name.
// See conch.Peer.Revoke.
func (c *Client) Revoke(ctx context.Context, id string, r conch.Request) error {
	_, err := amend(ctx, c, conchv1connect.MembersClient.Revoke, &conchv1.RevokeRequest{Id: id, Author: requester(r)})
	return err
}

// Remove takes a machine out of the cluster, and locks it out. See conch.Peer.Remove.
func (c *Client) Remove(ctx context.Context, removal conch.Removal, r conch.Request) (view.Removed, error) {
	answer, err := amend(ctx, c, conchv1connect.MembersClient.Remove, &conchv1.RemoveRequest{Name: removal.Name, Compromised: removal.Compromised, Author: requester(r)})
	return viewcodec.DecodeRemoved(answer.GetRemoved()), err
}

// Leave removes the peer that the client uses, which then stops. See conch.Peer.Leave.
func (c *Client) Leave(ctx context.Context, r conch.Request) (view.Removed, error) {
	answer, err := amend(ctx, c, conchv1connect.MembersClient.Leave, &conchv1.LeaveRequest{Author: requester(r)})
	return viewcodec.DecodeRemoved(answer.GetRemoved()), err
}

func requester(r conch.Request) *conchv1.Author { return authorOf(records.Author(r)) }

// invitations also returns the link to the peer that has answered.
func (c *Client) invitations(ctx context.Context) (*link, []view.Invitation, error) {
	l, err := c.peers.pick(ctx)
	if err != nil {
		return nil, nil, err
	}
	answer, err := l.members.List(ctx, new(conchv1.ListInvitationsRequest))
	if connect.CodeOf(err) == connect.CodeUnimplemented && unanswered(err) { // Older peers answer as for any unknown path.
		return nil, nil, fault.Errorf(fault.ErrUnmanaged, "the peer at %s runs an earlier version of Conch, so conch init has not made its cluster: "+
			"use conch voters to change its members, and conch tls to make certificates", l.target)
	}
	return l, viewcodec.DecodeInvitations(answer.GetInvitations()), l.explain(ending(ctx, err))
}

// amend makes a call that changes the configuration. A call without effect goes first, which tells a
// peer that is down from one that fails during the change.
func amend[R, A any](ctx context.Context, c *Client, method func(conchv1connect.MembersClient, context.Context, *R) (*A, error), r *R) (*A, error) {
	ctx, cancel := during(ctx, c.ctx)
	defer cancel()
	l, _, err := c.invitations(ctx)
	if err != nil {
		return nil, err
	}
	answer, err := method(l.members, ctx, r)
	if err = l.explain(ending(ctx, err)); err != nil && (errors.Is(err, ErrNoPeer) || ctx.Err() != nil) {
		err = fmt.Errorf("%w; %w", err, conch.ErrUndecided)
	}
	return answer, err
}
