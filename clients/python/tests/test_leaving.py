"""The end of a with block is one task, which neither its caller nor a silent peer can derail."""

import asyncio
import signal
import threading

import pytest
from kinds import each_kind
from peers import LONG, SOON, until

import conch
from conch._thread import _loop


def settle():
    """Let the package's thread do what it has been asked for so far."""
    _loop.run(lambda: asyncio.sleep(0))


class SlowNote:
    """Delays the answer to SetNote. The record of a run waits for that, and so is not yet sent."""

    def __init__(self, proxy):
        self.sent, self.answer = threading.Event(), threading.Event()
        proxy.once("SetNote", self._delay)

    def _delay(self, call):
        self.sent.set()
        self.answer.wait(LONG)
        return call.forward()


def test_a_cancelled_exit_records_the_run(proxy, other, name, background):
    note = SlowNote(proxy)

    async def main():
        async with conch.AsyncConch(proxy.addr) as client:
            hold = await client.lock(name, once="k", attempts=2)
            background(asyncio.run, hold.set_note(b"x"))
            assert note.sent.wait(LONG)

            async def job():
                async with hold:
                    pass

            task = asyncio.create_task(job())
            await asyncio.to_thread(until, lambda: hold._tenure.has_left)
            task.cancel()
            with pytest.raises(asyncio.CancelledError):
                await task
            settle()
            note.answer.set()
            with pytest.raises(conch.Done):
                other.lock(name, SOON, once="k", attempts=2)

    asyncio.run(main())


@pytest.mark.skipif(not hasattr(signal, "pthread_kill"), reason="it needs signals for threads")
def test_an_interrupted_exit_records_the_run(proxy, connect, other, name, background, cleanup):
    def interrupt():
        until(lambda: hold._tenure.has_left)
        signal.pthread_kill(threading.main_thread().ident, signal.SIGINT)

    handler = signal.signal(signal.SIGINT, signal.default_int_handler)
    cleanup.callback(signal.signal, signal.SIGINT, handler)
    note = SlowNote(proxy)
    with pytest.raises(KeyboardInterrupt):
        with connect(proxy.addr).lock(name, once="k", attempts=2) as hold:
            background(hold.set_note, b"x")
            assert note.sent.wait(LONG)
            background(interrupt)

    settle()
    note.answer.set()
    with pytest.raises(conch.Done):
        other.lock(name, SOON, once="k", attempts=2)


@each_kind
def test_a_cancellation_at_any_step_leaves_no_lock(cluster, other, name):
    async def work(client):
        async with client.lock(name):
            await asyncio.sleep(0)

    async def main():
        async with conch.AsyncConch(cluster.addr["a"]) as client:
            for steps in range(1, 10_000):
                task = asyncio.create_task(work(client))
                for _ in range(steps):
                    await asyncio.sleep(0)
                    settle()
                was_running = task.cancel()
                await asyncio.wait([task])
                other.lock(name, SOON).release()
                if not was_running:
                    return task.result()
        pytest.fail("the block never ends")

    asyncio.run(main())


@pytest.mark.transports("frames", "http")
def test_a_release_ends_with_its_time_and_is_repeated(proxy, connect, other, name):
    proxy.rules["Ticket"] = proxy.hang
    hold = connect(proxy.addr, ttl=60).lock(name)
    hold._tenure.leg.session.patience = LONG
    hold._tenure.lease.end("it is cut off")  # The release of a lost hold has little time.
    proxy.once("Release", proxy.hang)

    async def release():
        await asyncio.wait_for(hold._tenure.release(), SOON)

    _loop.run(release)
    other.lock(name, SOON).release()


def test_a_lock_and_its_release_take_three_tasks(cluster, name, monkeypatch):
    counts, create_task = [0], asyncio.BaseEventLoop.create_task

    def count(loop, *args, **options):
        counts[-1] += 1
        return create_task(loop, *args, **options)

    async def main():
        async with conch.AsyncConch(cluster.addr["a"]) as client:
            for _ in range(100):
                counts.append(0)
                async with client.lock(name):
                    pass

    monkeypatch.setattr(asyncio.BaseEventLoop, "create_task", count)
    asyncio.run(main())
    assert min(counts[1:]) == 3  # Some rounds also pay for a renewal or a ticket.
