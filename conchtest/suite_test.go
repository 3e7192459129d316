package conchtest_test

import (
	"testing"

	"github.com/conchlock/conch/conchtest"
	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/mutextest"
)

func TestSuiteThroughPeers(t *testing.T) {
	t.Parallel()
	mutextest.VirtualSuite(t, func(t *testing.T, n int) (list []mutextest.Source) {
		for _, peer := range conchtest.New(t, n).Peers() {
			list = append(list, peer)
		}
		return list
	})
}

func TestSuiteThroughClients(t *testing.T) {
	t.Parallel()
	mutextest.VirtualSuite(t, func(t *testing.T, n int) (list []mutextest.Source) {
		cluster := conchtest.New(t, n)
		for _, peer := range cluster.Peers() {
			list = append(list, cluster.Client(peer.Name()))
		}
		return list
	})
}

func TestKindsThroughPeers(t *testing.T) {
	longtest.Skip(t)
	t.Parallel()
	mutextest.KindSuite(t, func(c *conchtest.Cluster, peer string) mutextest.Source { return c.Peer(peer) })
}

func TestKindsThroughClients(t *testing.T) {
	t.Parallel()
	mutextest.KindSuite(t, func(c *conchtest.Cluster, peer string) mutextest.Source { return c.Client(peer) })
}
