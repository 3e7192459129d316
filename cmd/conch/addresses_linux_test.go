package main

import (
	"testing"

	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/testkit/longtest"
)

func TestAdvertiseAnInterface(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	n := newNetwork(t, 2)
	web1, web2 := n.web(1), n.web(2)
	web1.asRoot("ip addr add fd00::1/64 dev eth0 nodad")
	web1.peer("init --advertise eth0:7500").Await("new cluster at 10.0.0.1:7500")
	web1.invite("--reusable")

	web2.asRoot("ip addr add 10.0.0.22/24 dev eth0; ip link add idle type veth peer name other")
	web2.says(exit.Misused, "conch join --advertise eth0 <invitation", "several addresses: 10.0.0.2, 10.0.0.22")
	web2.says(exit.False, "conch join --advertise idle <invitation", "idle is down or has no address")
	web2.says(0, "conch init --advertise eth7 --dir other --no-start", "warning: --advertise eth7", "cannot resolve")

	// The same line works at every start, also when the interface has gained an address.
	web2.asRoot("ip addr del 10.0.0.22/24 dev eth0")
	stop(t, web2.peer("peer --invitation-file invitation --advertise eth0"))
	web2.asRoot("ip addr add 10.0.0.22/24 dev eth0")
	web2.peer("peer --invitation-file invitation --advertise eth0").Await("10.0.0.2:7400")
}

func TestTemporaryAddressesAreNotRecorded(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	n := newNetwork(t, 2)
	for i, m := range n.machines {
		m.asRoot(`ip addr flush dev eth0 scope global; cd /proc/sys/net/ipv6/conf/eth0; echo 0 >accept_dad; echo 2 >use_tempaddr
			ip addr add "$1/64" dev eth0 mngtmpaddr nodad`, []string{"fd00::1", "fd00::2"}[i])
		m.await("ip -6 addr show eth0 temporary -tentative | grep inet6")
	}
	n.web(1).peer("init").Await("new cluster at [fd00::1]:7400")
	n.web(1).invite("--reusable")
	n.web(2).says(0, "conch join --no-start --no-vote <invitation", "at [fd00::2]:7400")
}

func TestOnlyVoterWaitsForItsAddress(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	web1 := newNetwork(t, 1).web(1)
	stop(t, web1.peer("init --ttl 2s --advertise eth0"))
	web1.asRoot("ip addr flush dev eth0; ip addr add 10.0.0.11/24 dev eth0")
	waiting := web1.start("exec conch peer --advertise eth0")
	waiting.Await("cannot start yet")
	const confirm = "peer --advertise 10.0.0.11:7400"
	web1.await("conch status 2>&1 | grep 'waiting to start'")
	for _, command := range []string{"conch status", "conch lock x -- true"} {
		web1.says(exit.NoPeer, command, "a copy or a snapshot, do not confirm", "conch "+confirm)
	}
	web1.says(exit.False, "conch init", "waiting to start")
	stop(t, waiting)
	web1.says(exit.NoPeer, "conch status", "not running")
	web1.peer(confirm)
	web1.run(0, "conch lock x -- true")
}
