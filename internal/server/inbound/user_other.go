//go:build !linux && !darwin && !freebsd

package inbound

import "net"

// UserOf returns the user, and the groups, that the process at the other end of a unix
// socket had when it connected. This system does not tell.
func UserOf(net.Conn) (uid uint32, groups []uint32, ok bool) { return 0, nil, false }
