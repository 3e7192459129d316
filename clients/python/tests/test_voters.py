"""Holds while the voters and the TTL change."""

import signal
import subprocess

from peers import LONG, until


def test_a_hold_follows_the_ttl_and_outlives_all_voters(new_cluster, connect):
    cluster = new_cluster("ab", "--ttl", "2s", "--voters", "a")

    def change(*args):
        line = [cluster.binary, "voters", *args, "--addr", cluster.addr["a"]]
        subprocess.run(line, check=True, capture_output=True, timeout=LONG)

    def left():
        hold.check()
        return hold.left()

    with connect(cluster.addr["a"]).lock("x") as first:
        first.set_note(b"kept")  # A voter that knows its notes becomes a founder.
    cluster.flags = [*cluster.flags, "--managed"]
    for name in "ab":
        cluster.signal(name, signal.SIGTERM)
        cluster.processes[name].wait()
        cluster.start(name)
    client = connect(cluster.all, eager=True)
    hold, first = client.lock("x"), client.session
    change("replace", "a", "b")
    change("ttl", "4s")
    until(lambda: left() > 3)
    change("ttl", "2s")
    until(lambda: left() < 1.9)
    assert client.session == first
    cluster.signal("a", signal.SIGKILL)
    until(lambda: client.session != first)
    assert hold.note() == b"kept"
    hold.release()
