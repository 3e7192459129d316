"""Leaders, and those who look for them."""

import asyncio
import contextlib
import json
import signal
import socket
import types

import pytest
from peers import LONG, until
from proxy import lose_call

import conch
from conch._features import _candidacy, _leaders


def view(cluster, at):
    """Return what a peer knows about the lock x, or nothing if it does not run."""
    return json.loads(cluster.run("why", "x", "--json", at=at).stdout or "{}")


def test_the_leader_and_its_note(one, other, name):
    assert other.leader(name) is None
    with one.lock(name, label="first") as hold:
        hold.set_note(b"10.0.0.1:80")
        until(lambda: other.leader(name).note)
        assert other.leader(name) == conch.Leader("a", hold.token, "first", b"10.0.0.1:80", False)
    with one.lock(name):
        assert other.leader(name).note == b""  # That is the address of the leader before.
    with pytest.raises(ValueError):
        other.leader("")


@pytest.mark.parametrize(
    ("machine", "shown"),
    [("büro-1", "büro-1"), ("a\x1b[2J\udcff b", "a?[2J? b"), ("x" * 300, "x" * 64)],
)
def test_a_label_does_not_hide_the_machine(
    cluster, connect, other, name, monkeypatch, machine, shown
):
    monkeypatch.setattr(socket, "gethostname", lambda: machine)
    with connect(cluster.addr["a"], label="v2").lock(name):
        leader = other.leader(name)
    assert (leader.label, leader.host) == ("v2", shown)


def test_a_leader_that_loses_the_lead_is_a_candidate_again(cluster, one, name):
    tokens = []

    def work(hold):
        tokens.append(hold.token)
        assert cluster.why(name)["holder"]["leads"]
        if len(tokens) < 3:
            cluster.run("unlock", "--force", name, "--reason", "next")
            hold.wait(LONG)
        if len(tokens) == 1:
            hold.check()
        return len(tokens)

    assert one.lead(name, work) == 3


def test_only_a_function_that_outlasts_its_lead_gets_a_warning(
    cluster, one, name, caplog, monkeypatch
):
    monkeypatch.setattr(_candidacy, "STOP_TIME", 2)
    rounds = []

    def work(hold):
        rounds.append(hold.lock)
        if rounds.count(hold.lock) == 1:
            cluster.run("unlock", "--force", hold.lock, "--reason", "next")
            until(lambda: not hold.left())
            if not hold.lock.endswith("/stops"):
                until(lambda: f"{hold.lock!r}: the lead is lost" in caplog.text)

    async def blocks(hold):
        work(hold)

    async def main():
        async with conch.AsyncConch(cluster.addr["a"]) as client:
            await client.lead(name + "/async", blocks)

    one.lead(name + "/stops", work)
    one.lead(name, work)
    asyncio.run(main())
    assert caplog.text.count("the lead is lost") == 2


def test_the_loss_of_another_lock_ends_lead(one, name):
    def work(hold):
        with one.lock(name + "-inner") as inner:
            pass
        inner.check()

    with pytest.raises(conch.Lost, match="inner"):
        one.lead(name, work)


def test_async_leaders(cluster, name):
    tokens = []

    async def main():
        async def work(hold):
            tokens.append(hold.token)
            async for leader in client.watch_leader(name):
                if leader and leader.token == hold.token:
                    break
            if len(tokens) == 1:
                cluster.run("unlock", "--force", name, "--reason", "next")
                await asyncio.sleep(LONG)
            return await client.leader(name)

        async with conch.AsyncConch(cluster.addr["a"]) as client:
            return await client.lead(name, work)

    assert asyncio.run(main()).token == tokens[1]


def test_a_watch_outlives_its_peer(new_cluster, connect):
    cluster = new_cluster("abc")
    watcher, candidate = connect([cluster.addr["a"], cluster.addr["b"]]), connect(cluster.addr["c"])
    with contextlib.closing(watcher.watch_leader("x")) as leaders:
        assert next(leaders) is None
        cluster.signal(watcher.session.rpartition(".")[2], signal.SIGKILL)
        with candidate.lock("x") as hold:
            assert next(leaders).token == hold.token
        assert next(leaders) is None
        watcher.close()
        with pytest.raises(conch.Closed):
            next(leaders)


def test_a_watch_says_that_its_only_peer_is_frozen(new_cluster, connect, background):
    cluster = new_cluster("abc")
    watcher, candidate = connect(cluster.addr["a"]), connect(cluster.addr["b"])
    with candidate.lock("x") as hold:
        leaders = filter(None, watcher.watch_leader("x"))
        assert not next(leaders).silent
        cluster.signal("a", signal.SIGSTOP)
        try:
            frozen = background(next, leaders).result(10)
        finally:
            cluster.signal("a", signal.SIGCONT)
        assert (frozen.token, frozen.silent) == (hold.token, True)
        assert next(leader for leader in leaders if not leader.silent).token == hold.token


def _view(**lock):
    return {"view": {"locks": [lock]}}


LED = _view(holder={"peer": "a", "token": "7"})


@pytest.mark.parametrize(
    ("views", "expected"),
    [
        ([_view(), LED], ["led", "silent", "led"]),
        ([_view(lapsing={"peer": "a"})] * 5 + [_view(), LED], ["led", "silent", "led"]),
        ([_view()] * 3, ["led", "silent", "nobody"]),
        ([_view(lapsing={"peer": "a", "dead": True})], ["led", "nobody"]),
        ([LED, _view()], ["led", "nobody"]),
    ],
)
def test_a_new_stream_keeps_a_leader_that_may_be_moving(monkeypatch, views, expected):
    told, time = [], 0.0
    monkeypatch.setattr(_leaders, "now", lambda: time)
    session = types.SimpleNamespace(is_silent=bool)
    follower = _leaders._Follower(told.append, pytest.fail)
    follower.receive(session, LED)
    follower.interrupt()
    for view in views:
        time += 0.6
        follower.receive(session, view)
    assert [("silent" if h.silent else "led") if h else "nobody" for h in told] == expected


def test_a_watch_without_a_leader_warns_once_that_it_knows_nothing_new(monkeypatch):
    told, warned, time, frozen = [], [], 0.0, False
    monkeypatch.setattr(_leaders, "now", lambda: time)
    session = types.SimpleNamespace(is_silent=lambda: frozen)
    follower = _leaders._Follower(told.append, warned.append)
    cut_off = {"view": {"incomplete": "no answer from b and c"}}
    for view in _view(), _view(lent={"peer": "b"}), cut_off, cut_off, _view():
        follower.receive(session, view)

    time, frozen = 3.0, True
    follower._update()
    follower._update()
    reasons = [text.partition(": ")[2] for text in warned]
    assert (told, reasons) == ([None], ["no answer from b and c", "its peer does not answer"])


def test_a_peer_that_is_cut_off_does_not_say_that_nobody_leads(new_cluster, connect):
    cluster = new_cluster("abc", "--ttl", "2s")
    watcher, candidate = connect(cluster.addr["a"]), connect(cluster.addr["b"])
    with contextlib.closing(watcher.watch_leader("x")) as leaders:
        with contextlib.suppress(conch.ConchError), candidate.lock("x") as hold:
            assert next(filter(None, leaders)).token == hold.token
            cluster.signal("c", signal.SIGKILL)
            cluster.signal("b", signal.SIGKILL)
        assert next(leaders).silent
    until(lambda: not cluster.why("x").get("holder"))
    with pytest.raises(
        conch.Silent, match="cannot tell whether the lock is held: no answer from b"
    ):
        watcher.leader("x")


def test_polling_for_the_leader_outlives_a_failover(new_cluster, connect):
    cluster = new_cluster("abc", "--ttl", "60s")
    follower, candidate = connect(cluster.addr["b"]), connect(cluster.addr["a"])
    with contextlib.suppress(conch.ConchError), candidate.lock("x"):
        until(lambda: follower.leader("x"))
        cluster.signal("a", signal.SIGKILL)
    until(lambda: not cluster.why("x", "b").get("holder"))
    assert cluster.why("x", "b")["lent"]
    assert follower.leader("x") is None


def test_polling_for_the_leader_outlives_a_failover_while_a_voter_abstains(new_cluster, connect):
    cluster = new_cluster("abc", "--ttl", "600s")
    cluster.signal("c", signal.SIGKILL)
    cluster.processes["c"].wait()
    cluster.spawn("c")
    until(lambda: not view(cluster, "b").get("silent") and view(cluster, "c"))
    cluster.signal("a", signal.SIGKILL)
    until(lambda: [peer["peer"] for peer in view(cluster, "b").get("silent") or []] == ["a"])
    assert view(cluster, "b")["incomplete"]
    assert connect(cluster.addr["b"]).leader("x") is None


def test_polling_for_the_leader_outlives_a_peer_of_a_classic_algorithm(new_cluster, connect):
    cluster = new_cluster("abc", "--algorithm", "lamport")
    follower = connect(cluster.addr["b"])
    assert follower.leader("x") is None
    cluster.signal("a", signal.SIGKILL)
    until(lambda: view(cluster, "b").get("incomplete"))
    assert follower.leader("x") is None


def test_a_client_of_a_cut_off_peer_asks_another_who_leads(cluster, new_proxy, connect, name):
    def cut_off(call):
        status, answer = call.forward()
        if "view" in answer:
            silent = [{"peer": "b"}, {"peer": "c"}]
            return status, {"view": {"silent": silent, "incomplete": "no answer from b, c"}}
        return status, {**answer, "noMajority": True}

    first, second = new_proxy(cluster.tcp["a"]), new_proxy(cluster.tcp["b"])
    second.rules["Open"] = lose_call
    follower = connect([first.addr, second.addr], ttl=60)
    with connect(cluster.addr["c"]).lock(name) as hold:
        until(lambda: follower.leader(name))
        first.rules["*"] = cut_off
        second.rules.clear()
        assert follower.leader(name).token == hold.token


def test_a_client_of_a_peer_that_hangs_asks_another_who_leads(cluster, new_proxy, connect, name):
    first, second = new_proxy(cluster.tcp["a"]), new_proxy(cluster.tcp["b"])
    second.rules["Open"] = lose_call
    follower = connect([first.addr, second.addr], ttl=6)
    assert follower.leader(name) is None
    first.rules = {"Get": lose_call, "*": first.hang}
    second.rules.clear()
    assert follower.leader(name) is None
