package local

import (
	"bytes"
	"net"

	"connectrpc.com/connect/v2"

	"github.com/conchlock/conch/internal/rpc/fault"
)

// hasNoRoom reports whether the first bytes from a peer say that it has no room for the connection. The
// answer of a proxy has no such code.
func hasNoRoom(first []byte) bool {
	return string(first) == fault.NoConnectionAlert ||
		bytes.HasPrefix(first, []byte("HTTP/1.1 429")) && bytes.Contains(first, []byte(`"`+connect.CodeResourceExhausted.String()+`"`))
}

// greeting is a connection under TLS. It fails if the peer has no room for it.
type greeting struct {
	net.Conn
	heard bool
}

func (c *greeting) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if !c.heard && hasNoRoom(b[:n]) {
		return 0, fault.ErrNoConnection
	}
	c.heard = true
	return n, err
}
