"""A peer that hangs during a limited wait, and a program that is too busy to renew its lease."""

import ctypes
import signal

import pytest
from peers import LONG, SOON

import conch
from conch._client import _acquiring


@pytest.fixture
def endless_grace(monkeypatch):
    """Only the naps can end a call soon."""
    monkeypatch.setattr(_acquiring, "_GRACE", LONG)


@pytest.mark.transports("frames", "http")
@pytest.mark.parametrize("wait", [0, 0.2])
def test_a_wait_ends_soon_if_the_only_peer_hangs(
    endless_grace, new_cluster, connect, background, wait
):
    cluster = new_cluster("a", "--ttl", "60s")
    client = connect(cluster.addr["a"])
    cluster.signal("a", signal.SIGSTOP)
    for call in background(client.lock, "x", wait), background(client.lock_all, ["x"], wait):
        assert isinstance(call.exception(SOON), conch.NoPeer)
    cluster.signal("a", signal.SIGCONT)
    connect(cluster.addr["a"]).lock("x", SOON).release()  # The late requests have kept no lock.


def test_a_try_moves_on_to_the_next_peer(endless_grace, cluster, new_proxy, connect, name):
    first, second = new_proxy(cluster.tcp["a"]), new_proxy(cluster.tcp["b"])
    second.rules["Open"] = lambda call: None
    client = connect([first.addr, second.addr], ttl=6)
    first.rules["*"] = first.hang
    second.rules["Open"] = lambda call: second.closing.wait(1.5) or call.forward()
    client.lock(name, 0).release()


def test_a_try_waits_for_the_first_session(endless_grace, proxy, connect, name):
    proxy.rules["Open"] = lambda call: proxy.closing.wait(1.5) or call.forward()
    connect(proxy.addr, lazy=True).lock(name, 0).release()


def test_a_try_of_an_owner_stays_patient(local, new_proxy, connect, name):
    proxy = new_proxy(local.addr["a"])
    proxy.once("Acquire", lambda call: proxy.closing.wait(1.5) or call.forward())
    connect(proxy.addr).lock(name, 0, lease=300).release()


def keep_the_gil(seconds):
    ctypes.PyDLL(None).usleep(int(seconds * 1e6))


def test_a_busy_program_does_not_blame_its_peer(proxy, connect, name):
    proxy.once("Acquire", lambda call: keep_the_gil(1.5) or call.forward())
    connect(proxy.addr).lock(name, 0).release()


def test_lost_says_that_other_threads_delayed_the_renewal(cluster, connect, name):
    hold = connect(cluster.addr["a"], ttl=2).lock(name)
    keep_the_gil(2.5)
    for ending in hold.check, hold.release:  # The package's thread may not have run before check.
        with pytest.raises(conch.Lost, match=r"ran \d+\.\ds late. Other threads of this program"):
            ending()


def test_lost_does_not_blame_threads_for_a_silent_peer(proxy, connect, name):
    hold = connect(proxy.addr, ttl=10).lock(name)
    proxy.rules["*"] = proxy.hang
    assert hold.wait(LONG)
    with pytest.raises(conch.Lost, match="not renewed in time$"):
        hold.check()
