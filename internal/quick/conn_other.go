//go:build !unix

package quick

import "net"

// Conn returns the connection itself: this system has no quicker way.
func Conn(c net.Conn, _ bool) net.Conn { return c }
