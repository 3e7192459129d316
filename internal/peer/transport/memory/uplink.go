package memory

import (
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/internal/peer/transport/codec"
	"github.com/conchlock/conch/internal/peer/transport/link"
)

const (
	// Segment is how many bytes a connection sends before the next one of its machine has its turn.
	Segment = 4096
	// frameHeaders is about what Ethernet, IP, TCP, TLS and gRPC add to a frame, in bytes.
	frameHeaders = 100
)

// uplink is the way of a machine into the network. All connections of the machine share it.
type uplink struct {
	bytesPerSecond int
	free           time.Time // It has sent all earlier segments then.
}

// SetUplink limits how many bytes a machine sends in a second. With 0, there is no limit.
func (n *Network) SetUplink(machine algo.PeerName, bytesPerSecond int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if bytesPerSecond == 0 {
		delete(n.uplinks, machine)
		return
	}
	n.uplinks[machine] = &uplink{bytesPerSecond: bytesPerSecond}
}

// Transmit queues a segment at the uplink of a machine, and returns how long it takes until that has left.
func (n *Network) Transmit(machine algo.PeerName, bytes int) time.Duration {
	n.mu.Lock()
	defer n.mu.Unlock()
	u := n.uplinks[machine]
	if u == nil {
		return 0
	}

	wait := max(0, time.Until(u.free)) + time.Duration(bytes)*time.Second/time.Duration(u.bytesPerSecond)
	u.free = time.Now().Add(wait)
	return wait
}

// wireSize returns how many bytes a frame takes over gRPC.
func wireSize(f *link.Frame) int {
	size := frameHeaders
	for i := range f.Packets {
		size += codec.Size(&f.Packets[i])
	}
	return size
}
