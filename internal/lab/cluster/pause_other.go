//go:build !unix && !windows

package cluster

import "errors"

// Pause would stop the peer's process.
func (p *Peer) Pause() error { return errors.New("processes cannot be paused on this system") }

// Resume would let a paused peer go on.
func (p *Peer) Resume() error { return nil }
