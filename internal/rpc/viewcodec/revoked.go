package viewcodec

import (
	conchv1 "github.com/conchlock/conch/proto/conch/v1"
	"github.com/conchlock/conch/view"
)

// EncodeRevoked returns the result of a revocation as the service sends it.
func EncodeRevoked(r view.Revoked) *conchv1.Revoked {
	return &conchv1.Revoked{
		Invitations: r.Invitations, Credentials: r.Credentials, Version: r.Version, Unaware: r.Unaware, NewCa: r.NewCA, CaExposed: r.CAExposed,
	}
}

// DecodeRevoked is the inverse of EncodeRevoked.
func DecodeRevoked(r *conchv1.Revoked) view.Revoked {
	return view.Revoked{
		Invitations: r.GetInvitations(), Credentials: r.GetCredentials(), Version: r.GetVersion(), Unaware: r.GetUnaware(),
		NewCA: r.GetNewCa(), CAExposed: r.GetCaExposed(),
	}
}
