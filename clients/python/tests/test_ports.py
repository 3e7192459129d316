"""Test processes run side by side, so each port may belong to only one cluster."""

import random

from peers import Cluster


def test_clusters_that_have_yet_to_listen_share_no_port(cleanup, monkeypatch):
    addresses = []
    for _ in range(2):
        monkeypatch.setattr("peers.random", random.Random(1))  # Both try the same ports first.
        cluster = Cluster("conch", "unused", "abc", ())
        cleanup.callback(cluster.close)
        addresses += [*cluster.listen.values(), *cluster.tcp.values()]
    assert len(set(addresses)) == len(addresses)
