"""More callers than a peer allows a session. Most of them wait in the client."""

import asyncio
import base64
import concurrent.futures
import importlib.util
import signal

import pytest
from conftest import DEEP
from kinds import LENGTH, OWNER, each_kind
from peers import LONG, SOON, program, until
from proxy import lose_call

import conch
from conch._client import _lines
from conch._thread import _loop, _waiting


@pytest.fixture
def small_crowd(monkeypatch):
    """Each lock has only one request at the peer."""
    monkeypatch.setattr(_lines, "CROWD", 1)
    monkeypatch.setattr(_lines, "GROUP_CROWD", 1)


def in_line(client):
    async def count():
        return sum(map(len, client._client.lines._lines.values()))

    return _loop.run(count)


def is_empty(client):
    lines = client._client.lines
    return not (lines._lines or lines._under_way or lines._requests)


def test_a_crowd_waits_in_order_and_leaves_room(cluster, other, name):
    served = []

    async def wait(client, number):
        async with client.lock(name):
            served.append(number)

    async def main():
        async with conch.AsyncConch(cluster.addr["a"]) as client:
            gate = other.lock(name)
            tasks = [asyncio.create_task(wait(client, i)) for i in range(1200)]
            await asyncio.sleep(0)
            await (await client.lock(f"{name}-free", SOON)).release()
            assert in_line(client) == 1200 - 512
            with pytest.raises(conch.Taken):
                await client.lock(name, 0)
            with pytest.raises(conch.NotAcquired, match="behind other callers in this program"):
                await client.lock(f" {name}", 0.5)
            for task in tasks[::2]:
                task.cancel()
            gate.release()
            await asyncio.gather(*tasks[1::2])
            assert served == list(range(1, 1200, 2)) and is_empty(client)

    asyncio.run(main())


def test_holds_count_and_their_end_makes_room(cluster, one, other, name, background, monkeypatch):
    monkeypatch.setattr(_lines, "CROWD", 4)
    holds = [one.lock(f"{name}-{i}") for i in range(3)]
    with other.lock(name):
        waiters = [background(lambda: one.lock(name).release()) for _ in range(5)]
        until(lambda: in_line(one) == 4)
        for hold in holds:
            hold.release()
        cluster.await_waiters(name, 4)
        assert in_line(one) == 1
    for waiter in waiters:
        waiter.result(SOON)


@each_kind
def test_each_kind_of_hold_waits_in_line(small_crowd, one, other, name, background):
    with other.lock(name):
        waiters = [background(lambda: one.lock(name).release()) for _ in range(5)]
        until(lambda: in_line(one) == 4)
    for waiter in waiters:
        waiter.result(LONG)
    until(lambda: is_empty(one))


def test_readers_and_writers_share_a_line(small_crowd, one, other, name, background):
    with other.lock(name):
        writer = background(lambda: one.lock(name).release())
        until(lambda: not is_empty(one))
        readers = [background(one.lock, name, shared=True) for _ in range(3)]
        until(lambda: in_line(one) == 3)
    writer.result(SOON)
    for hold in [reader.result(SOON) for reader in readers]:
        hold.release()


def test_readers_go_to_the_peer_in_groups(cluster, one, other, name, background, monkeypatch):
    monkeypatch.setattr(_lines, "CROWD", 1)
    monkeypatch.setattr(_lines, "_MAX_GROUP", 4)
    with other.lock(name):
        readers = [background(one.lock, name, shared=True) for _ in range(6)]
        cluster.await_waiters(name, 4)
        until(lambda: in_line(one) == 2)
    for hold in [reader.result(SOON) for reader in readers]:
        hold.release()


def test_closing_ends_the_wait_in_line(small_crowd, one, other, name, background):
    with other.lock(name):
        waiters = [background(one.lock, name) for _ in range(5)]
        until(lambda: in_line(one) == 4)
        one.close()
        assert all(isinstance(waiter.exception(SOON), conch.Closed) for waiter in waiters)


def test_a_caller_in_line_learns_that_no_peer_answers(small_crowd, tmp_path, connect, background):
    client = connect(f"unix:{tmp_path}/none", lazy=True)
    background(client.lock, "x")
    until(lambda: client._client._rounds)
    with pytest.raises(conch.NoPeer, match="start one with conch peer"):
        client.lock("x", 0.5)


def test_a_reservation_passes_the_line(small_crowd, local, connect, name, background):
    client = connect(local.addr["a"])
    reservation = client.reservation(name, OWNER)
    reservation.acquire(LENGTH)
    waiters = [background(lambda: client.lock(name).release()) for _ in range(3)]
    until(lambda: in_line(client) == 2)
    reservation.renew(LENGTH, wait=SOON)
    reservation.acquire(LENGTH, wait=SOON)
    client.lock(name, SOON, owner=OWNER).release()
    reservation.release(wait=SOON)
    for waiter in waiters:
        waiter.result(SOON)


def test_a_crowd_of_owners_leaves_room(small_crowd, local, name):
    async def main():
        async with conch.AsyncConch(local.addr["a"]) as client:
            owner = client.reservation(name, OWNER)
            await owner.acquire(LENGTH)
            rivals = [client.reservation(name, f"rival-{i}") for i in range(1100)]
            tasks = [asyncio.create_task(rival.acquire(LENGTH)) for rival in rivals]
            await asyncio.sleep(0)
            await (await client.lock(f"{name}-free", SOON)).release()
            assert in_line(client) == 1099

            await owner.acquire(LENGTH, wait=LONG)
            assert in_line(client) == 1099 and not any(task.done() for task in tasks)
            for task in tasks:
                task.cancel()
            await asyncio.wait(tasks)
            until(lambda: is_empty(client))

    asyncio.run(main())


def test_an_owner_in_line_gets_the_lock(small_crowd, local, connect, name, background):
    client = connect(local.addr["a"])
    owner, rival = client.reservation(name, OWNER), client.reservation(name, "rival")
    with connect(local.addr["a"]).lock(name):
        at_peer = background(owner.acquire, LENGTH)
        local.await_waiters(name, 1)
        ahead = background(rival.acquire, LENGTH)
        until(lambda: in_line(client) == 1)
        behind = background(owner.acquire, LENGTH)
        until(lambda: in_line(client) == 2)
    at_peer.result(SOON)
    behind.result(SOON)

    with connect(local.addr["a"]).lock(name, SOON, owner=OWNER):  # A visit would wait for the step.
        background(owner.acquire, LENGTH).result(SOON)
    assert not ahead.done()
    owner.release()
    ahead.result(SOON)


def test_a_limit_on_calls_outlasts_one_that_is_cancelled_at_its_turn():
    async def call(limit):
        async with limit:
            pass

    async def main():
        limit = _waiting.Semaphore(1)
        async with limit:
            cancelled = asyncio.create_task(call(limit))
            await asyncio.sleep(0)
        cancelled.cancel()
        await asyncio.wait_for(call(limit), SOON)

    asyncio.run(main())


def test_a_limit_on_calls_keeps_their_order():
    order = []

    async def call_twice(limit, name):
        for _ in range(2):
            async with limit:
                order.append(name)
                await asyncio.sleep(0)

    async def main():
        limit = _waiting.Semaphore(1)
        await asyncio.gather(*(call_twice(limit, name) for name in "abc"))

    asyncio.run(main())
    assert order == list("abcabc")


def test_a_nested_request_passes_the_line(small_crowd, one, name, background):
    with one.lock(name):
        waiters = [background(lambda: one.lock(name).release()) for _ in range(3)]
        until(lambda: in_line(one) == 2)
        with pytest.raises(conch.ConchError, match="would wait for itself"):
            one.lock(name)
    concurrent.futures.wait(waiters, LONG)


@pytest.mark.transports("frames", "http")
def test_a_broken_connection_repeats_only_what_was_sent(
    small_crowd, proxy, connect, other, name, background
):
    def cut(call):
        until(lambda: in_line(client) == 9)
        return lose_call(call)

    client = connect(proxy.addr)
    proxy.once("Acquire", cut)
    with other.lock(name):
        waiters = [background(lambda: client.lock(name).release()) for _ in range(10)]
        proxy.await_call("Acquire", 2)
        assert in_line(client) == 9
    for waiter in waiters:
        waiter.result(LONG)


def test_many_owners_need_few_connections(local, new_proxy, name):
    proxy = new_proxy(local.addr["a"])

    async def main():
        async with conch.AsyncConch(proxy.addr) as client:
            reservations = [client.reservation(f"{name}-{i}") for i in range(60)]
            await asyncio.gather(*(r.acquire(LENGTH) for r in reservations))
            await asyncio.gather(*(r.release() for r in reservations))

    asyncio.run(main())
    assert proxy.connections <= 20


@pytest.mark.parametrize("method", ["Release", "Cancel", "Ticket"])
def test_the_shared_connection_has_no_limit_on_calls(proxy, other, name, method):
    """The proxy answers no call until all have arrived, as if the peer were far away."""
    names, arrivals = [f"{name}-{i}" for i in range(3 * 16)], []

    def when_all_have_arrived(call):
        arrivals.append(call)
        until(lambda: len(arrivals) >= len(names))
        return call.forward()

    async def main():
        async with conch.AsyncConch(proxy.addr, ttl=600, eager=method == "Ticket") as client:
            requests = asyncio.gather(*map(client.lock, names))
            if method == "Cancel":
                await asyncio.to_thread(proxy.await_call, "Acquire", len(names))
                requests.cancel()
                await asyncio.gather(requests, return_exceptions=True)
                await asyncio.to_thread(proxy.await_call, "Cancel", len(names))
            else:
                await asyncio.gather(*(hold.release() for hold in await requests))

    proxy.rules[method] = when_all_have_arrived
    with other.lock_all(names if method == "Cancel" else []):
        asyncio.run(asyncio.wait_for(main(), SOON))
    assert len(arrivals) == len(names)


@pytest.mark.parametrize("method", ["Open", "Acquire"])
def test_a_candidate_outlasts_a_limit(proxy, connect, name, caplog, method):
    failure = {"type": "conch.v1.Failure", "value": base64.b64encode(b"\n\x08TOO_MANY").decode()}
    full = 429, {"code": "resource_exhausted", "message": "the limit", "details": [failure]}
    proxy.rules[method] = lambda call: full if len(proxy.seen(method)) <= 4 else call.forward()
    client = connect(proxy.addr, lazy=True)
    assert client.lead(name, lambda hold: hold.lock) == name
    _loop.run(lambda: client._client.log.warn("done"))
    assert caplog.text.count("the candidate keeps asking: the limit") == 1
    with pytest.raises(conch.TooMany):
        client.lead("x" * 100_000, print)


SIZE = 10_000 if DEEP else 1200
START = {
    "threads": """
import conch, threading
threading.stack_size(1 << 18)
def start(count):
    threads = [threading.Thread(target=work, daemon=True) for _ in range(count)]
    for thread in threads: thread.start()
    return lambda: [thread.join() for thread in threads]
""",
    "gevent": """
import gevent.monkey; gevent.monkey.patch_all()
import conch
def start(count):
    greenlets = [gevent.spawn(work) for _ in range(count)]
    return lambda: gevent.joinall(greenlets, raise_error=True)
""",
    "asyncio": """
import asyncio, conch, threading
async def task():
    async with tasks.lock("one"):
        served.append(open(os.devnull).close())
async def gather(count):
    await asyncio.gather(*(task() for _ in range(count)))
def start(count):
    global tasks
    tasks = conch.AsyncConch(sys.argv[1])
    tasks._clients = client._clients  # The crowd and the lead share a session.
    thread = threading.Thread(target=asyncio.run, args=[gather(count)])
    thread.start()
    return thread.join
""",
}
CROWD = """
import os, resource, sys, time
signal.alarm(600)  # Thousands of threads take their turns slowly.
resource.setrlimit(resource.RLIMIT_NOFILE, (256, 256))
client, count, served = conch.Conch(sys.argv[1]), int(sys.argv[2]), []
def work():
    with client.lock("one"):
        served.append(open(os.devnull).close())
def await_renewal():
    before = lead.end_ns
    while lead.check() or lead.end_ns <= before: time.sleep(0.05)
lead, gate = client.lock("lead"), client.lock("one")
join = start(count)
while sum(map(len, list(client._client.lines._lines.values()))) < count - 510: time.sleep(0.05)
print("waiting")
sys.stdin.readline()
await_renewal()
gate.release()
join()
lead.release()
print(len(served))
"""


@pytest.mark.parametrize("callers", START)
def test_a_crowd_keeps_the_lead_through_a_restart(new_cluster, callers):
    if callers == "gevent" and not importlib.util.find_spec("gevent"):
        pytest.skip("gevent is not installed")
    cluster = new_cluster("a", "--ttl", "10s")
    with program(START[callers] + CROWD, cluster.addr["a"], str(SIZE)) as crowd:
        assert crowd.stdout.readline() == "waiting\n"
        cluster.signal("a", signal.SIGTERM)
        cluster.processes["a"].wait(LONG)
        cluster.spawn("a")
        print(file=crowd.stdin, flush=True)
        assert crowd.stdout.readline() == f"{SIZE}\n"
