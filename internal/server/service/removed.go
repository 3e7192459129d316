package service

import (
	"context"
	"fmt"
	"net/http"

	"connectrpc.com/connect/v2"
	"connectrpc.com/connect/v2/connecthttp"

	"github.com/conchlock/conch/internal/access/rules"
	"github.com/conchlock/conch/internal/peer"
)

// CheckMember returns an error if a client has the certificate of a removed peer. A rule that has
// the peer's name makes an exception. The rules may be nil.
func CheckMember(peer *peer.Peer, who rules.Identity, inForce *rules.Set) error {
	if name, ok := who.PeerName(); ok && !inForce.Mentions(who) && peer.Node.Agreement.Excludes(name) {
		return fmt.Errorf("the certificate is for peer %s, which is not a member of the cluster any more: give a client a certificate of its own, with conch tls issue NAME --program", name)
	}
	return nil
}

// checkMember is CheckMember for the client that makes a call.
func (a *access) checkMember(ctx context.Context, peer *peer.Peer) error {
	if err := CheckMember(peer, IdentityOf(ctx), a.rules()); err != nil {
		return connect.NewError(connect.CodePermissionDenied, err.Error())
	}
	return nil
}

// onlyMembers refuses the calls of removed peers, and ends those that are under way.
func (a *access) onlyMembers(peer *peer.Peer, next http.Handler) http.Handler {
	writer := connecthttp.NewErrorWriter()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if _, isPeer := IdentityOf(r.Context()).PeerName(); !isPeer {
			next.ServeHTTP(w, r)
			return
		}
		check := func() error { return a.checkMember(r.Context(), peer) }
		if err := check(); err != nil {
			_ = writer.Write(w, r, err) // The client may be gone.
			return
		}
		ctx, stop := rules.While(r.Context(), check)
		defer stop()
		next.ServeHTTP(w, r.WithContext(ctx))
	})
}
