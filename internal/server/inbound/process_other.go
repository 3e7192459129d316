//go:build !linux

package inbound

import "net"

// Caller is the process at the other end of a connection.
type Caller struct{}

// CallerOf returns the process that has connected to a unix socket, if it is the one that
// is named; else nil.
func CallerOf(net.Conn, string) *Caller { return nil }

// Wait returns true when the process has ended, and false after Close.
func (*Caller) Wait() bool { return false }

// Close ends Wait.
func (*Caller) Close() {}

// processAt returns 0, because this system does not tell which process has connected.
func processAt(net.Conn) int { return 0 }
