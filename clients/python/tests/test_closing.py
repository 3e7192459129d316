"""What closing a client does to the with blocks that still run."""

import asyncio
import contextlib
import gc
import threading

import pytest
from conftest import running
from kinds import Local, each_kind
from peers import LONG, SOON, is_taken, output, until
from test_green import PATCHES
from test_shutdown import start

import conch
from conch._client import _grant
from conch._features import _shutdown


@pytest.fixture
def impatient(monkeypatch):
    monkeypatch.setattr(_shutdown, "_CLOSE_WAIT", 0.05)


@pytest.fixture
def in_thread(background):
    """Run work(hold) in a with block of another thread. Return the hold and the thread's future."""

    def begin(hold, work):
        inside = threading.Event()

        def block():
            with hold:
                inside.set()
                return work(hold)

        result = background(block)
        assert inside.wait(LONG)
        return hold, result

    return begin


def assert_closed(result):
    with pytest.raises(conch.Lost, match="its client was closed"):
        result.result(LONG)


@each_kind
def test_a_slow_block_keeps_its_lock(one, other, name, in_thread, impatient, caplog):
    done = threading.Event()
    hold, result = in_thread(one.lock(name), lambda _: done.wait(LONG))
    one.lock(name + "-bare")

    one.close()
    assert hold.left() == 0 and is_taken(other, name)
    other.lock(name + "-bare", SOON).release()
    until(lambda: "a with block is still running" in caplog.text)
    hold.set_note(b"last words")

    done.set()
    assert_closed(result)
    with other.lock(name, SOON) as hold:
        assert hold.note() == b"last words"


@pytest.mark.parametrize("options", [{}, {"lease": 4}], ids=["plain", "lease"])
def test_a_kept_lock_is_renewed(binary, connect, name, in_thread, impatient, options):
    with running(binary, "a", "--ttl", "1s", make=Local) as cluster:
        client, other, done = *map(connect, [cluster.addr["a"]] * 2), threading.Event()
        hold, result = in_thread(client.lock(name, **options), lambda _: done.wait(LONG))
        client.close()

        lease = hold._tenure.lease
        deadline = lease.deadline + 4
        until(lambda: lease.deadline > deadline or not lease.left(), "the lease is renewed")
        assert lease.left() and is_taken(other, name)
        done.set()
        assert_closed(result)
        other.close()


@each_kind
def test_close_waits_for_a_block_that_stops(one, other, name, in_thread, monkeypatch, caplog):
    monkeypatch.setattr(_shutdown, "_CLOSE_WAIT", SOON)
    seen = []
    _, result = in_thread(one.lock(name), lambda h: seen.extend([h.wait(), is_taken(other, name)]))

    one.close()
    assert seen == [True, True] and not is_taken(other, name) and not caplog.text
    assert_closed(result)


@each_kind
def test_a_job_that_close_has_stopped_is_not_done(one, other, name, in_thread):
    _, result = in_thread(one.lock(name, once="1", attempts=2), lambda hold: hold.wait())
    one.close()
    assert_closed(result)
    with other.lock(name, SOON, once="1", attempts=2) as hold:
        assert hold.key == "1"


@each_kind
def test_a_job_that_closes_its_client(one, other, name):
    with pytest.raises(conch.Lost, match="was closed"), one.lock(name, once="1", attempts=2):
        one.close()
    with other.lock(name, SOON, once="1", attempts=2) as hold:
        other.close()
        hold.complete()  # It knows that its work is done.


@each_kind
def test_close_inside_its_own_block(one, other, name, monkeypatch):
    monkeypatch.setattr(_shutdown, "_CLOSE_WAIT", 2 * LONG)
    with one.lock(name) as hold:
        one.close()
        assert hold._tenure.lease.left() and is_taken(other, name)
    assert not is_taken(other, name)


def test_close_keeps_all_locks_of_a_block(one, other, name):
    names = [name + "-1", name + "-2"]
    with one.lock_all(names):
        one.close()
        assert all(is_taken(other, name) for name in names)
    assert not any(is_taken(other, name) for name in names)


@each_kind
def test_a_block_that_close_has_overlooked_does_not_run(one, name, background, monkeypatch):
    hold, looked, entered = one.lock(name), threading.Event(), threading.Event()
    close, leave = _grant.Held.close, conch.Hold._leave

    def close_slowly(held):  # The block begins after close has looked, but before its release.
        block = close(held)
        if held is hold._tenure:
            looked.set()
            entered.wait(LONG)
        return block

    monkeypatch.setattr(_grant.Held, "close", close_slowly)
    monkeypatch.setattr(conch.Hold, "_leave", lambda *args: (entered.set(), leave(*args)))
    closing, ran = background(one.close), False
    assert looked.wait(LONG)
    with pytest.raises(conch.Lost), hold:
        ran = True
    closing.result(LONG)
    assert not ran


@each_kind
@pytest.mark.parametrize("garbage", ["before", "after"])
def test_a_skipped_end_frees_its_lock_as_garbage(one, other, name, garbage):
    hold = one.lock(name).__enter__()
    if garbage == "after":
        one.close()
        assert is_taken(other, name)

    del hold
    gc.collect()
    if garbage == "before":
        assert is_taken(other, name)
        one.close()
    other.lock(name, SOON).release()


@each_kind
def test_aclose_keeps_the_lock_during_a_cleanup(cluster, other, name, monkeypatch):
    monkeypatch.setattr(_shutdown, "_CLOSE_WAIT", SOON)
    seen = []

    async def work(client, inside):
        async with client.lock(name) as hold:
            try:
                inside.set()
                await asyncio.Event().wait()
            finally:
                await hold.set_note(b"last words")
                seen.append(await asyncio.to_thread(is_taken, other, name))

    async def main():
        inside = asyncio.Event()
        async with conch.AsyncConch(cluster.addr["a"]) as client:
            task = asyncio.create_task(work(client, inside))
            await inside.wait()
        assert seen == [True] and not is_taken(other, name)
        with pytest.raises(conch.Lost, match="its client was closed"):
            await task

    asyncio.run(main())


@each_kind
def test_a_skipped_async_end_frees_its_lock_as_garbage(cluster, other, name):
    async def main():
        client = conch.AsyncConch(cluster.addr["a"])
        await client.lock(name).__aenter__()
        with contextlib.suppress(asyncio.CancelledError):
            await client.aclose()

    asyncio.run(main())
    until(lambda: gc.collect() >= 0 and not is_taken(other, name), "the lock is free")


@pytest.mark.parametrize("library", [None, *PATCHES])
def test_close_in_a_signal_handler(cluster, other, name, library):
    code = """
import signal, time
signal.signal(signal.SIGTERM, lambda *_: client.close())
conch._features._shutdown._CLOSE_WAIT = 1000
with client.lock(name) as hold:
    os.kill(os.getpid(), signal.SIGTERM)
    while hold.left(): time.sleep(0.01)
    try: conch.Conch(sys.argv[1]).lock(name, 0)
    except conch.Taken: print("kept")
"""
    assert output(start(library) + code, cluster.addr["a"], name) == "kept\n"
    other.lock(name, SOON).release()


@pytest.mark.parametrize("library", [None, *PATCHES])
@pytest.mark.parametrize("lease", [None, 300])
def test_the_exit_after_close(local, connect, name, library, lease):
    """A block that stops hands its lock over. One that is stuck keeps it, but hangs no exit."""
    code = f"""
import time
sys.stderr = sys.stdout  # Under eventlet, warnings go there.
def block(lock, work, inside):
    try:
        with client.lock(lock, lease={lease}) as hold:
            inside.set()
            work(hold)
    except conch.Lost: pass
for lock, work in (name, lambda h: h.wait()), (name + "-stuck", lambda h: time.sleep(1000)):
    inside = threading.Event()
    threading.Thread(target=block, args=[lock, work, inside], daemon=True).start()
    inside.wait()
client.close()
"""
    said = output(start(library) + code, local.addr["a"], name)
    assert "a with block is still running" in said
    other = connect(local.addr["a"])
    other.lock(name, SOON).release()
    with pytest.raises(conch.NotAcquired):
        other.lock(name + "-stuck", 0)


@pytest.mark.parametrize("lease", [None, 300])
@pytest.mark.parametrize(
    ("ending", "warnings"),
    [
        ("stack.enter_context(hold); client.close()", 1),
        ("stack.enter_context(hold); atexit.register(client.close)", 1),
        ("suspended = generator(); next(suspended); client.close()", 1),
        ("stack.enter_context(hold); client.close(); stack.close()", 0),
    ],
    ids=["stack", "atexit", "generator", "ended"],
)
def test_the_exit_warns_of_an_open_block(local, name, lease, ending, warnings):
    code = f"""
import atexit, contextlib
stack, hold = contextlib.ExitStack(), client.lock(name, lease={lease})
def generator():
    with hold: yield
{ending}
"""
    said = output(start() + code, local.addr["a"], name)
    assert said.count(f"lock {name!r}: the process exits, but a with block") == warnings
