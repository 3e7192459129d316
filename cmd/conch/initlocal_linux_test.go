package main

import (
	"testing"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

// A laptop gets a local cluster, moves to another network, and finally starts a real cluster.
func TestLocalClusterOnALaptop(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	laptop := newNetwork(t, 1).web(1)
	const job = "conch lock report --every 1000h --program report -- "
	peer := laptop.peer("init --local")
	laptop.says(exit.OK, "conch note set x kept; "+job+"echo it runs", "it runs")
	laptop.says(exit.OK, "conch status", "exclude only this machine's programs")
	laptop.says(exit.False, "conch invite", "admits no machines")

	laptop.asRoot("hostname cafe.test; ip addr flush dev eth0; ip addr add 10.9.9.9/24 dev eth0")
	laptop.says(exit.OK, "conch init --local", "already running")
	stop(t, peer)
	peer = laptop.peer("peer")
	laptop.says(exit.OK, "conch note get x; "+job+"false", "kept") // The job is done, so it cannot fail.

	laptop.says(exit.False, "conch init", "conch leave")
	laptop.says(exit.OK, "conch leave --yes", "has ended")
	peer.Exits(exit.OK)
	laptop.says(exit.Removed, "conch peer", "conch init --local")
	stop(t, laptop.peer("init --local"))
	laptop.run(exit.OK, "conch leave --yes")
	laptop.peer("init --name laptop")
	laptop.says(exit.False, "conch init --local", "already the member laptop")
}
