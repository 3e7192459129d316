package certs

import (
	"io"
	"net"
)

// handshakeRecord is the first byte that a TLS client sends.
const handshakeRecord = 22

// Sniff waits for a client's first byte and reports whether it begins a TLS handshake. The returned
// connection replaces conn, and still has that byte to be read.
func Sniff(conn net.Conn) (_ net.Conn, isTLS bool, err error) {
	first := make([]byte, 1)
	if _, err := io.ReadFull(conn, first); err != nil {
		return nil, false, err
	}
	return &sniffed{conn, first}, first[0] == handshakeRecord, nil
}

type sniffed struct {
	net.Conn
	first []byte
}

func (c *sniffed) Read(b []byte) (int, error) {
	if len(c.first) == 0 {
		return c.Conn.Read(b)
	}
	n := copy(b, c.first)
	c.first = c.first[n:]
	return n, nil
}
