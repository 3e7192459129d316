"""Habits from other locks: harmful ones get an error or a warning, and the others keep working."""

import asyncio
import contextlib
import gc
import inspect
import sys
import weakref

import pytest
from kinds import each_kind
from peers import SOON, SOURCE, until

import conch
from conch._client import _outage
from conch._features import _nested


@pytest.fixture
def impatient(monkeypatch):
    monkeypatch.setattr(_nested, "_OWN_WAIT", 0)


@pytest.fixture
def in_task(cluster):
    async def main(work):
        async with conch.AsyncConch(cluster.addr["a"]) as client:
            return await work(client)

    return lambda work: asyncio.run(main(work))


def refused():
    return pytest.raises(RuntimeError, match="in each with statement")


def enter(hold):
    with hold:
        return "entered"


async def enter_async(hold):
    async with hold:
        return "entered"


def assert_held(client, hold, *names):
    gc.collect()
    for name in names:
        with pytest.raises(conch.NotAcquired):
            client.lock(name, wait=0)
    hold.check()


@each_kind
def test_a_second_block_is_refused(one, other, name, background):
    with one.lock(name) as hold:
        with refused():
            enter(hold)
        with refused():
            background(enter, hold).result()
        with refused():
            asyncio.run(enter_async(hold))
        assert_held(other, hold, name)

    with refused():
        enter(hold)
    other.lock(name, wait=SOON).release()


@each_kind
def test_a_second_async_block_is_refused(other, name, in_task):
    async def work(client):
        request = client.lock(name)
        async with request as hold:
            with refused():
                await asyncio.create_task(enter_async(hold))
            with pytest.raises(RuntimeError):
                await enter_async(request)
            assert_held(other, hold, name)

    in_task(work)
    other.lock(name, wait=SOON).release()


@pytest.mark.parametrize(("first", "second"), [("all", "all"), ("all", "b"), ("b", "all")])
def test_a_second_block_on_several_locks(one, other, name, in_task, first, second):
    names = [name + "a", name + "b"]

    def part(holds, which):
        return holds if which == "all" else holds[name + which]

    async def work(client):
        holds = await client.lock_all(names)
        async with part(holds, first):
            with refused():
                await enter_async(part(holds, second))
            assert_held(other, holds, *names)
        await holds.release()

    holds = one.lock_all(names)
    with part(holds, first):
        with refused():
            enter(part(holds, second))
        with refused():
            asyncio.run(enter_async(part(holds, second)))
        assert_held(other, holds, *names)
    holds.release()

    in_task(work)


def test_a_refused_block_does_not_let_close_release(one, other, name):
    with one.lock(name) as hold:
        with refused():
            enter(hold)
        one.close()
        with pytest.raises(conch.NotAcquired):
            other.lock(name, wait=0.2)
    other.lock(name, wait=SOON).release()


def test_a_leader_has_one_block_of_its_own(one, name, in_task, caplog):
    def work(hold):
        with hold, refused():
            enter(hold)
        return "led"

    async def work_async(hold):
        async with hold:
            with refused():
                await enter_async(hold)
        return "led"

    assert one.lead(name, work) == "led"
    assert in_task(lambda client: client.lead(name, work_async)) == "led"
    assert not caplog.messages


def test_many_names_do_not_flood_the_log(one, name, caplog):
    for i in range(15):
        one.lock(f"{name}/{i}", once="k").release()
    assert len(caplog.messages) == 10


@each_kind
def test_a_job_ends_with_release(one, name, in_task, caplog):
    async def work(client):
        await (await client.lock(name + "/async", once="k", attempts=2)).release()

    one.lock(name).release()
    with one.lock(name, once="completed") as hold:
        hold.complete()
        hold.release()
    hold = one.lock(name, once="k")
    with pytest.raises(OSError):
        try:
            raise OSError
        finally:
            hold.release()
    hold.release()
    assert not caplog.messages
    for _ in range(2):
        one.lock(name, once="k", attempts=3).release()
        in_task(work)
    assert caplog.text.count("call hold.complete() first") == 2


def test_lead_gets_work_that_begins_later(one, other, name, in_task):
    made = []

    def begin(hold):
        made.append(asyncio.sleep(0, "led"))
        return made[-1]

    async def forgets_await(hold):
        return begin(hold)

    assert in_task(lambda client: client.lead(name, begin)) == "led"
    assert list(one.lead(name, lambda hold: (n for n in [1]))) == [1]

    with pytest.raises(TypeError, match="begin has returned a coroutine"):
        one.lead(name, begin)
    with pytest.raises(TypeError, match="forgets_await has returned a coroutine"):
        in_task(lambda client: client.lead(name, forgets_await))
    assert [inspect.getcoroutinestate(c) for c in made] == [inspect.CORO_CLOSED] * 3
    other.lock(name, wait=SOON).release()


@pytest.fixture
def release_when_warned(impatient, background, caplog):
    def release(hold):
        try:
            until(lambda: "has entered itself" in caplog.text)
        finally:
            if releasing := hold.release():
                asyncio.run(releasing)

    return lambda hold: background(release, hold)


@contextlib.contextmanager
def wrapped(client, name, **options):
    with client.lock(name, **options) as hold:
        yield hold


@each_kind
def test_a_thread_waits_for_its_wrapped_block(one, name, release_when_warned):
    with wrapped(one, name) as hold:
        warned = release_when_warned(hold)
        with wrapped(one, name):
            warned.result()


def test_a_reader_waits_to_write_with_another_client(one, connect, name, release_when_warned):
    with one.lock(name, shared=True) as hold:
        warned = release_when_warned(hold)
        with connect(one.addr).lock(name):
            warned.result()


@each_kind
def test_a_frozen_event_loop(one, name, release_when_warned):
    async def second():
        one.lock(name).release()

    async def main():
        other_task = asyncio.create_task(second())
        with one.lock(name) as hold:
            warned = release_when_warned(hold)
            await other_task
        warned.result()

    asyncio.run(main())


@each_kind
def test_a_task_waits_for_its_wrapped_block(name, in_task, release_when_warned):
    async def work(client):
        async with contextlib.AsyncExitStack() as stack:
            warned = release_when_warned(await stack.enter_async_context(client.lock(name)))
            async with client.lock(name):
                warned.result()

    in_task(work)


def test_waits_for_others_get_no_warning(one, name, in_task, impatient, background, caplog):
    async def work(client):
        async with client.lock(name):
            thread = background(lambda: one.lock(name).release())
            with pytest.raises(asyncio.TimeoutError):
                await asyncio.wait_for(asyncio.create_task(client.lock(name)), 0.5)
            with pytest.raises(conch.NotAcquired):
                one.lock(name, wait=0.5)
        thread.result()

    in_task(work)
    assert not caplog.messages


def test_a_block_is_noticed_beside_a_direct_call_of_enter(one, name, monkeypatch):
    async def give_up(request, client):
        await asyncio.to_thread(outer.release)

    monkeypatch.setattr(_nested.Request, "_warn_of_own_block", give_up)
    contextlib.nullcontext().__enter__()
    with one.lock(name) as outer, pytest.raises(conch.ConchError, match="wait for itself"):
        one.lock(name)


class WithStack:
    def __init__(self, client, name):
        stack = contextlib.ExitStack()
        stack.enter_context(client.lock(name))
        weakref.finalize(self, stack.close)


class WithEnter:
    def __init__(self, client, name):
        weakref.finalize(self, client.lock(name).__enter__().release)


class WithGenerator:
    def __init__(self, client, name):
        self.holding = self.hold(client, name)
        next(self.holding)

    def hold(self, client, name):
        with client.lock(name):
            yield


@each_kind
@pytest.mark.parametrize("holder", [WithStack, WithEnter, WithGenerator])
def test_a_finalizer_releases(one, other, name, holder):
    holder(one, name)
    gc.collect()
    other.lock(name, wait=SOON).release()


ELECTION = """
import conch, logging, os, sys, threading
def end(how):
    print(how, flush=True)
    os._exit(0)
def stand():
    try:
        conch.Conch(sys.argv[1]).lead(sys.argv[2], print)
    except conch.ConchError:
        end("fails")
logging.getLogger("conch").addFilter(lambda record: end(record.getMessage()))
"""


@pytest.mark.skipif(sys.platform != "linux", reason="needs the ancestors of a process")
@pytest.mark.parametrize(
    ("start", "flags", "result"),
    [
        ("threading.Thread(target=stand).start()", [], "keeps waiting"),
        ("threading.Thread(target=stand).start()", ["--once=k"], "fails"),
        ("stand()", [], "fails"),
    ],
)
def test_an_election_inside_conch_lock(cluster, name, start, flags, result):
    program = "env", f"PYTHONPATH={SOURCE}", sys.executable, "-c", ELECTION + start
    ran = cluster.run("lock", name, *flags, "--", *program, cluster.addr["a"], name)
    assert result in ran.stdout


@pytest.mark.parametrize(
    "call",
    [
        lambda client: client.lock("x"),
        lambda client: client.lock("x", lease="5m"),
        lambda client: next(client.watch_leader("x")),
    ],
)
def test_a_wait_for_a_missing_peer(connect, tmp_path, call, background, monkeypatch, caplog):
    monkeypatch.chdir(tmp_path)
    client = connect("unix:missing.sock", lazy=True)
    with pytest.raises(conch.NoPeer):
        client.lock("x", wait=0.1)
    assert not caplog.messages
    monkeypatch.setattr(_outage, "SHORT_OUTAGE", 0)
    waiter = background(call, client)
    until(lambda: caplog.messages)
    with pytest.raises(conch.NoPeer):
        client.lock("x", wait=0.1)
    client.close()
    assert isinstance(waiter.exception(), conch.Closed)
    (warning,) = caplog.messages
    assert "no peer answers at unix:missing.sock" in warning
