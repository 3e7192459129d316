"""Locks, shares and notes with peers that work."""

import gc
import re
import socket
import threading

import pytest
from kinds import each_kind
from peers import LONG, SOON, until

import conch


@each_kind
def test_one_holder_at_a_time(cluster, connect, name, background):
    clients = [connect(addr) for addr in cluster.addr.values()]
    inside, tokens = threading.Lock(), []

    def work(client):
        for _ in range(10):
            with client.lock(name) as hold:
                assert inside.acquire(blocking=False)
                tokens.append(hold.token)
                hold.note()
                inside.release()

    for worker in [background(work, client) for client in clients * 2]:
        worker.result(LONG)
    assert len(tokens) == 60 and tokens == sorted(set(tokens))


@pytest.mark.filterwarnings("ignore:wait=-1")
@pytest.mark.parametrize("wait", [0, 0.05, 1, -1])
@each_kind
def test_a_wait_that_is_over_leaves_no_request(cluster, one, other, name, wait):
    with one.lock(name):
        with pytest.raises(conch.NotAcquired, match="not acquired") as caught:
            other.lock(name, wait)
        assert caught.value.code == "deadline_exceeded" and caught.value.name == "NOT_ACQUIRED"
        if wait != 0.05:  # So short a wait can be over before the request, which then is a try.
            assert isinstance(caught.value, (conch.Taken, conch.CannotTell)) == (wait <= 0)
        cluster.await_waiters(name, 0)


def test_a_wait_names_a_holder_at_its_peer(cluster, connect, one, name):
    with connect(cluster.addr["a"], label="billing-1").lock(name):
        holder = re.escape(f"billing-1 on {socket.gethostname()}, for ")
        with pytest.raises(conch.NotAcquired, match=f"at this peer is inside: {holder}"):
            one.lock(name, 0.2)


def test_the_default_ttl_follows_the_cluster(new_cluster, connect):
    cluster = new_cluster("a", "--ttl", "2m")
    with connect(cluster.addr["a"]).lock("x") as hold:
        assert hold.left() > 60


def test_a_hold_outlasts_its_first_lease(cluster, connect, name):
    with connect(cluster.addr["a"], ttl=3).lock(name) as hold:
        first = hold.end_ns
        assert 0 < hold.left() < 3
        until(lambda: conch.now_ns() > first)
        hold.check()


@each_kind
def test_a_hold_that_was_released_early_was_not_lost(one, name):
    with one.lock(name) as hold:
        hold.release()
        hold.release()
        assert hold.left() == 0
        with pytest.raises(conch.Lost, match="released"):
            hold.check()


@each_kind
def test_an_exception_passes_and_frees_the_lock(one, other, name):
    with pytest.raises(KeyError), one.lock(name):
        raise KeyError
    other.lock(name, SOON).release()


@pytest.mark.parametrize("eager", [False, True])
def test_close_ends_holds_and_waits(cluster, connect, other, name, background, eager):
    client = connect(cluster.addr["a"], eager=eager)
    hold = client.lock(name)
    waiter = background(client.lock, name)
    cluster.await_waiters(name, 1)
    background(client.close).result(SOON)
    with pytest.raises(conch.Lost, match="closed"):
        hold.check()
    with pytest.raises(conch.Lost):
        hold.release()
    with pytest.raises(conch.Closed):
        waiter.result(LONG)
    with pytest.raises(conch.Closed):
        client.lock(name)
    other.lock(name, SOON).release()


@each_kind
def test_a_holder_may_close_its_own_client(one, name):
    with one.lock(name) as hold:
        one.close()
    assert hold.left() == 0


@each_kind
def test_a_forced_end_is_a_loss(kind, cluster, one, other, name):
    hold = one.lock(name)
    assert cluster.run("unlock", "--force", name, "--reason", "stuck", at="b").returncode == 0
    assert hold.wait(SOON)
    with pytest.raises(conch.Lost, match="stuck"):
        hold.note()
    with pytest.raises(conch.NotAcquired):  # The holder has the time to stop in.
        other.lock(name, 0.1, owner=None)
    with pytest.raises(conch.Lost, match="stuck") as lost:
        hold.release()
    assert str(lost.value).count("is lost") == 1
    kind.release(name)
    other.lock(name, SOON).release()


def test_a_holder_can_be_asked_to_give_way(cluster, one, name):
    with one.lock(name) as hold:
        assert hold.asked is None and not hold.wait(0.01)
        assert cluster.run("ask", name, "--reason", "the disk is needed").returncode == 0
        assert until(lambda: hold.asked).reason == "the disk is needed"


def test_shares(one, other, name):
    with one.lock(name, shared=True) as first, other.lock(name, SOON, shared=True) as second:
        assert second.lowest <= first.token < second.token
    with one.lock(name, slots=3, take=2), other.lock(name, SOON, slots=3):
        with pytest.raises(conch.NotAcquired):
            other.lock(name, 0.05, slots=3)
        with pytest.raises(conch.ConchError) as caught:
            other.lock(name, SOON, slots=5)
        assert caught.value.name == "OTHER_LIMIT"


def test_downgrade(one, other, name):
    with one.lock(name) as writer:
        writer.set_note(b"written")
        with pytest.raises(conch.ConchError) as caught:
            writer.downgrade(slots=2, take=3)
        assert caught.value.code == "invalid_argument"
        writer.downgrade()
        with other.lock(name, SOON, shared=True) as reader:
            assert reader.note() == writer.note() == b"written"
        with pytest.raises(conch.ConchError):
            writer.set_note(b"too late")
        writer.check()


@each_kind
def test_notes(one, other, name):
    note = bytes(range(256)) * 16
    with one.lock(name) as hold:
        assert hold.note() == b""
        hold.set_note(note)
        with pytest.raises(conch.ConchError, match="4096"):
            hold.set_note(note + b"!")
    with other.lock(name) as hold:
        assert hold.note() == note


@pytest.mark.parametrize("bad", ["", "a\nb", "x" * 100_000, None, "\ud800"], ids=range(5))
def test_bad_names_are_refused(one, bad):
    with pytest.raises(conch.ConchError) as caught:
        one.lock(bad)
    assert caught.value.code in ("invalid_argument", "resource_exhausted")


def test_bad_arguments_are_refused(cluster, one, name):
    with pytest.raises(conch.ConchError, match="use 1s to 1h"):
        conch.Conch(cluster.addr["a"], ttl=0)
    with pytest.raises(ValueError, match="wait"):
        one.lock(name, float("nan"))
    with pytest.raises(ValueError, match="slots"):
        one.lock(name, take=2)
    with pytest.raises(TypeError):
        one.lock(b"bytes")


def test_a_name_is_kept_as_it_was_written(one, name):
    with one.lock(f" {name} e\u0301 ") as hold:
        first = hold.end_ns
        until(lambda: hold.end_ns != first)
        hold.check()


def test_connections_are_reused(proxy, connect, name):
    client = connect(proxy.addr)
    for _ in range(50):
        client.lock(name).release()
    assert len(proxy.calls) > 100 and proxy.connections < 10


def test_a_client_that_is_dropped_closes_itself(proxy, name):
    for _ in range(10):
        with conch.Conch(proxy.addr).lock(name):
            pass
    until(lambda: gc.collect() >= 0 and len(proxy.seen("Close")) == 10)
    assert [thread.name for thread in threading.enumerate()].count("conch") == 1


def test_a_hold_without_a_reference_lasts(proxy, other, name, background):
    background(lambda: conch.Conch(proxy.addr).lock(name) and None).result(LONG)
    gc.collect()
    proxy.await_call("Ticket")
    with pytest.raises(conch.NotAcquired):
        other.lock(name, 0.1)
    assert not proxy.seen("Close") and not proxy.seen("Release")


def test_calls_of_the_service(one, name):
    with one.lock(name) as hold:
        leases = one.call("KeepAlive", session=one.session)["leases"]
        assert [lease["token"] for lease in leases] == [str(hold.token)]
        assert "memo" in hold.ask("Recall", 30)
