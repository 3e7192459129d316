"""Test processes run side by side, so each port may belong to only one cluster."""

from peers import Cluster


def test_clusters_that_have_yet_to_listen_share_no_port(cleanup):
    # If a port stayed free until its peer listens, these clusters would share about ten.
    addresses = []
    for _ in range(110):
        cluster = Cluster("conch", "unused", "abc", ())
        cleanup.callback(cluster.close)
        addresses += [*cluster.listen.values(), *cluster.tcp.values()]
    assert len(set(addresses)) == len(addresses)
