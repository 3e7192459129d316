// Package inbound is a peer's side of the connections of its clients: the Unix socket, the TCP port with
// its TLS handshakes, the limits on connections, and who has connected. Package local is the client's side.
package inbound
