"""Holds and waits that outlive their peer."""

import signal
import threading
import time

import pytest
from peers import LONG, SOON, until
from proxy import lose_answer, lose_call

import conch
from conch._client._tenure import Tenure
from conch._wire import _http

pytestmark = pytest.mark.transports("frames", "http")


def carrier(cluster, lock, at):
    return (cluster.why(lock, at).get("holder") or {}).get("peer")


def outlasts_its_lease(hold):
    """Wait until the hold has a lease that it did not have before."""
    before = hold.end_ns
    until(lambda: hold.check() or hold.end_ns > before + 10**8)


@pytest.mark.parametrize("fate", [signal.SIGKILL, signal.SIGTERM, signal.SIGSTOP], ids=str)
def test_holds_and_waits_go_on_at_another_peer(new_cluster, connect, background, fate):
    cluster = new_cluster("abc", "--ttl", "8s")
    client, other = connect(cluster.all, eager=True), connect(cluster.addr["c"])
    with client.lock("read") as writer:
        writer.set_note(b"for readers")
    hold, reader, blocker = client.lock("x"), client.lock("read", shared=True), other.lock("y")
    hold.set_note(b"before")
    waiter = background(client.lock, "y")
    cluster.await_waiters("y", 1)
    first = client.session
    cluster.signal(first.rpartition(".")[2], fate)
    until(lambda: client.session != first)
    assert (hold.note(), reader.note()) == (b"before", b"for readers")
    hold.set_note(b"after")
    outlasts_its_lease(hold)
    outlasts_its_lease(reader)
    hold.release()
    with other.lock("x", LONG) as later:
        assert later.note() == b"after"
    blocker.release()
    waiter.result(LONG).release()


@pytest.mark.parametrize("fate", [signal.SIGKILL, signal.SIGTERM], ids=str)
def test_a_hold_goes_on_at_its_restarted_peer(new_cluster, connect, fate):
    cluster = new_cluster("abc", "--ttl", "15s")
    hold = connect(cluster.addr["a"], eager=True).lock("x")
    cluster.signal("a", fate)
    cluster.processes["a"].wait(LONG)
    cluster.spawn("a")
    hold.set_note(b"after")
    assert cluster.why("x", "b")["holder"]["token"] == hold.token
    hold.release()


def test_a_short_ttl_gets_its_ticket_when_the_peer_stops(new_cluster, new_proxy, connect):
    cluster = new_cluster("abc", "--ttl", "15s")
    proxy = new_proxy(cluster.tcp["a"])
    hold = connect([proxy.addr, cluster.addr["b"]], ttl=8).lock("x")
    proxy.await_call("KeepAlive")
    assert not proxy.seen("Ticket")
    cluster.signal("a", signal.SIGTERM)
    until(lambda: carrier(cluster, "x", "b") == "b")
    hold.release()


def test_no_hold_is_resumed_at_a_peer_that_stops(new_cluster, connect, monkeypatch):
    cluster = new_cluster("abc", "--ttl", "15s")
    client = connect([cluster.addr["a"], cluster.addr["b"]], eager=True)
    hold, first = client.lock("x"), client.session
    outlasts_its_lease(hold)

    moves, move_to = [], Tenure.move_to

    def record(tenure, session, move):
        moves.append(session.id)
        move_to(tenure, session, move)

    monkeypatch.setattr(Tenure, "move_to", record)
    cluster.signal("a", signal.SIGTERM)
    until(lambda: carrier(cluster, "x", "b") == "b")
    assert moves and first not in moves
    hold.release()


def test_a_session_that_was_left_says_so(new_cluster, new_proxy, connect):
    cluster = new_cluster("abc", "--ttl", "15s")
    proxy = new_proxy(cluster.tcp["a"])
    proxy.rules["Ticket"] = proxy.hang  # So the hold keeps the session alive.
    hold = connect([proxy.addr, cluster.addr["b"]]).lock("x")
    proxy.await_call("KeepAlive")
    assert not any("retired" in call.fields for call in proxy.seen("KeepAlive"))
    cluster.signal("a", signal.SIGTERM)
    until(lambda: any(call.fields.get("retired") for call in proxy.seen("KeepAlive")))
    hold.release()


def test_without_a_peer_a_hold_is_lost_and_a_wait_ends(new_cluster, connect):
    cluster = new_cluster("a", "--ttl", "1s")
    client = connect(cluster.addr["a"])
    hold = client.lock("x")
    cluster.stop()
    with pytest.raises(conch.NoPeer, match="no peer answers at unix:"):
        client.lock("y", 0.1)
    assert hold.wait(LONG)
    cluster.start("a")
    client.lock("y", LONG).release()


@pytest.fixture
def pair(cluster, new_proxy, connect):
    """A client that uses the first of two proxies, and can move to the second."""
    first, second = new_proxy(cluster.tcp["a"]), new_proxy(cluster.tcp["c"])
    second.rules["Open"] = lose_call
    client = connect([first.addr, second.addr], ttl=6, eager=True)
    second.rules.clear()
    return client, first, second


def test_release_frees_the_lock_through_another_peer(pair, other, name):
    client, first, _ = pair
    hold = client.lock(name)
    first.rules["*"] = lose_call
    hold.release()
    other.lock(name, SOON).release()


def test_close_frees_the_lock_through_another_peer(pair, other, name):
    client, first, _ = pair
    client.lock(name)
    first.rules["*"] = lose_call
    client.close()
    other.lock(name, SOON).release()


def test_release_frees_the_lock_if_the_answer_that_it_was_let_go_is_lost(pair, other, name):
    client, first, _ = pair
    hold = client.lock(name)
    first.once("Release", lambda call: (200, {"ended": True}))
    hold.release()
    other.lock(name, SOON).release()


@pytest.mark.parametrize("rule", [lose_call, lose_answer])
def test_release_during_a_move(pair, other, name, rule):
    client, first, second = pair
    hold = client.lock(name)
    second.rules["Resume"] = lambda call: rule(call) if call.fields["move"] == 1 else call.forward()
    first.rules["*"] = lose_call
    resume = second.await_call("Resume")
    hold.release()
    assert resume.forward()[0] != 200
    other.lock(name, SOON).release()


def test_a_hold_takes_no_lease_from_the_peer_that_it_has_left(pair, name):
    client, first, second = pair
    hold = client.lock(name)
    client.lock(name + "-stays")
    left = threading.Event()

    def generous(call):
        left.wait(LONG)
        status, answer = call.forward()
        for lease in answer.get("leases", []):
            lease["length"] = "1000s"
        return status, answer

    first.rules["KeepAlive"] = generous
    second.rules["Resume"] = second.hang
    second.await_call("Resume")
    left.set()
    first.await_call("Close")
    assert hold.left() < 6
    second.closing.set()


def test_a_hold_that_was_ended_meanwhile_is_not_resumed(cluster, pair, name):
    client, first, second = pair
    hold = client.lock(name)
    ended = threading.Event()
    second.rules["Resume"] = lambda call: ended.wait(LONG) and call.forward()
    first.rules["*"] = lose_call
    assert cluster.run("unlock", "--force", name, "--reason", "stuck").returncode == 0
    ended.set()
    assert hold.wait(LONG)
    with pytest.raises(conch.Lost):
        hold.release()


def test_a_move_keeps_a_downgrade_and_the_order_of_notes(pair, name):
    client, first, second = pair
    hold = client.lock(name)
    hold.set_note(b"written")

    def cut(call):
        first.rules["*"] = lose_call

    first.rules["Downgrade"] = cut
    hold.downgrade()
    resume = second.seen("Resume")[0].fields
    assert resume["share"] == {"take": 1, "of": 0} and resume["sequence"] >= 2
    assert hold.note() == b"written"
    hold.release()


def test_release_during_a_downgrade_frees_the_lock(pair, other, name, background):
    client, first, second = pair
    hold = client.lock(name)
    second.rules["Open"] = lose_call

    def cut(call):
        call.forward()
        first.rules = {"*": lose_call}

    first.rules["Downgrade"] = cut
    downgrading = background(hold.downgrade)
    second.await_call("Open", len(second.seen("Open")) + 1)
    hold.release()
    assert isinstance(downgrading.exception(LONG), conch.Lost)
    second.rules.clear()
    other.lock(name, SOON).release()


def test_a_load_balancer(cluster, new_proxy, connect, name, background):
    client = connect(new_proxy(*cluster.tcp.values()).addr, eager=True)
    session = client.session
    with client.lock(name) as hold:
        waiter = background(client.lock, name)
        cluster.await_waiters(name, 1)
        hold.set_note(b"row 17")
    with waiter.result(LONG) as hold:
        assert hold.note() == b"row 17" and client.session == session


def test_a_hold_outlasts_an_outage_of_most_of_its_lease(new_cluster, new_proxy, connect):
    proxy = new_proxy(new_cluster("a", "--ttl", "10s").tcp["a"])
    with connect(proxy.addr, ttl=20, eager=True).lock("x") as hold:
        with proxy.outage():
            until(lambda: hold.left() < 2)
        until(lambda: hold.check() or hold.left() > 3, "the lease is renewed")


@pytest.mark.transports("frames")
def test_a_slow_client_gets_all_tickets_when_its_peer_stops(new_cluster, connect, monkeypatch):
    def slow(connection, data):
        time.sleep(0.03 * data.count(b"/conch.v1."))  # for each call
        write(connection, data)

    cluster, write = new_cluster("abc", "--ttl", "1h"), _http.Connection.write
    client = connect(cluster.addr["a"], ttl=3599)  # So it asks for tickets only at the stop.
    holds = [client.lock(f"part-{i}") for i in range(40)]
    with monkeypatch.context() as slowed:
        slowed.setattr(_http.Connection, "write", slow)
        cluster.signal("a", signal.SIGTERM)
        cluster.processes["a"].wait(LONG)
        until(lambda: all(hold._tenure.ticket for hold in holds), "each hold has its ticket")
    cluster.start("a")
