package service

import (
	"net"
	"os"

	"github.com/conchlock/conch/internal/server/inbound"
	"github.com/conchlock/conch/internal/sys/acl"
)

// TrustSocket says that only those who can read the peer's keys can connect to its Unix socket. That
// identifies the owner on Windows, which does not name the caller. It must be called before Serve.
func (s *Server) TrustSocket() { s.access.trustsSocket = true }

// isOwner reports whether a caller can read the peer's keys.
func (a *access) isOwner(c net.Conn) bool {
	if uid, _, ok := inbound.UserOf(c); ok {
		return owns(uid, os.Geteuid())
	}
	_, atSocket := c.(*net.UnixConn)
	return atSocket && a.trustsSocket
}

// howToBeOwner is the advice for any other caller.
func howToBeOwner() string {
	if acl.Needed {
		return "run the command on a member whose socket is in a private state directory"
	}
	return "run the command on a member, with sudo"
}
