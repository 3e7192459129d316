package algotest_test

import (
	"time"

	"github.com/conchlock/conch/algo"
	"github.com/conchlock/conch/algo/relay"
)

// together checks what relay keeps over all peers; other algorithms know no
// leases.
func together(peers []algo.Seen, messages []algo.InFlight) error {
	if _, ok := peers[0].Process.(*relay.Process); !ok {
		return nil
	}
	return relay.CheckTogether(peers, messages)
}

// older says what a peer makes of a message if its version keeps no memos.
func older(m algo.Message) algo.Message {
	switch m := m.(type) {
	case relay.Drop, relay.Probe:
		panic("an earlier version is sent a " + m.Kind())
	case relay.Fetch, relay.Memos:
		return nil
	case relay.Vote:
		m.Memo = nil
		return m
	case relay.Renew:
		m.Memo = nil
		return m
	case relay.Renewed:
		m.Memo = nil
		return m
	case relay.Token:
		m.Memo = nil
		return m
	}
	return m
}

const ttl = algo.Duration(12 * time.Second)
