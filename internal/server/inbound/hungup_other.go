//go:build !unix

package inbound

import "net"

// hungUp reports false, because a read could wait on this system.
func hungUp(net.Conn) bool { return false }
