package viewcodec

import (
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
	"github.com/conchlock/conch/view"
)

// EncodeInvitations returns invitations as the service sends them.
func EncodeInvitations(list []view.Invitation) (sent []*conchv1.Invitation) {
	for _, i := range list {
		sent = append(sent, &conchv1.Invitation{
			Id: i.ID, Client: i.Client, Created: EncodeTime(i.Created), Expires: EncodeTime(i.Expires), Uses: uint32(i.Uses), Reusable: i.Reusable,
			Limit: encodeLimit(i.Limit), Addrs: i.Addrs, Warning: i.Warning,
		})
	}
	return sent
}

// DecodeInvitations is the inverse of EncodeInvitations.
func DecodeInvitations(sent []*conchv1.Invitation) (list []view.Invitation) {
	for _, i := range sent {
		list = append(list, view.Invitation{
			ID: i.GetId(), Client: i.GetClient(), Created: DecodeTime(i.GetCreated()), Expires: DecodeTime(i.GetExpires()),
			Uses: int(i.GetUses()), Reusable: i.GetReusable(), Limit: decodeLimit(i.GetLimit()), Addrs: i.GetAddrs(), Warning: i.GetWarning(),
		})
	}
	return list
}

func encodeLimit(l *view.Limit) *conchv1.CredentialLimit {
	if l == nil {
		return nil
	}
	return &conchv1.CredentialLimit{Rights: l.Rights, Locks: l.Locks}
}

func decodeLimit(l *conchv1.CredentialLimit) *view.Limit {
	if l == nil {
		return nil
	}
	return &view.Limit{Rights: l.GetRights(), Locks: l.GetLocks()}
}

// EncodeRemoved returns the result of a removal as the service sends it.
func EncodeRemoved(r view.Removed) *conchv1.Removed {
	return &conchv1.Removed{Name: r.Name, Names: r.Names, Version: r.Version, Unaware: r.Unaware, Reusable: r.Reusable, NewCa: r.NewCA, Stranded: r.Stranded}
}

// DecodeRemoved is the inverse of EncodeRemoved.
func DecodeRemoved(r *conchv1.Removed) view.Removed {
	return view.Removed{Name: r.GetName(), Names: r.GetNames(), Version: r.GetVersion(), Unaware: r.GetUnaware(), Reusable: r.GetReusable(), NewCA: r.GetNewCa(), Stranded: r.GetStranded()}
}
