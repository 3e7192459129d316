"""A start of a job whose work never begins gives its attempt back."""

import asyncio
import signal
import threading

import pytest
from kinds import LENGTH, each_kind
from peers import LONG, SOON, until
from test_patience import refuse, refuse_but_store

import conch
from conch._client import _jobs, _patience


@pytest.fixture
def site_proxy(local, new_proxy):
    """A proxy of a peer that offers long leases."""
    return new_proxy(local.addr["a"])


def stall(proxy, method, stored=True):
    """Keep the next call of a method unanswered. The result is set when it has got that far."""
    reached = threading.Event()

    def rule(call):
        if stored:
            call.forward()
        reached.set()
        proxy.hang(call)

    proxy.once(method, rule)
    return reached


def cancel_start(proxy, name, reached, **options):
    """Cancel a start when an event is set, and close its client at once."""

    async def main():
        async with conch.AsyncConch(proxy.addr) as client:
            task = asyncio.create_task(client.lock(name, once="k", **options))
            assert await asyncio.to_thread(reached.wait, LONG)
            task.cancel()
            with pytest.raises(asyncio.CancelledError):
                await task

    asyncio.run(main())


def press_ctrl_c():
    signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)


def interrupt_begin(proxy, cleanup):
    """Interrupt the main thread when the next Begin is stored, and keep that call unanswered."""

    def interrupt(call):
        call.forward()
        press_ctrl_c()
        proxy.hang(call)

    proxy.once("Begin", interrupt)
    before = signal.signal(signal.SIGUSR1, signal.default_int_handler)
    cleanup.callback(signal.signal, signal.SIGUSR1, before)


def assert_one_attempt_left(client, name):
    client.lock(name, SOON, once="k").release()
    with pytest.raises(conch.NoAttempts):
        client.lock(name, SOON, once="k")


@each_kind
def test_a_cancelled_start_keeps_its_attempt(proxy, other, name):
    cancel_start(proxy, name, stall(proxy, "Begin"))
    assert_one_attempt_left(other, name)


@each_kind
def test_a_late_begin_uses_no_attempt(proxy, other, name):
    answers = []

    def overtake(call):
        answer = call.forward()
        answers.extend([answer, proxy.seen("Begin")[0].forward()])
        return answer

    proxy.once("Fail", overtake)
    cancel_start(proxy, name, stall(proxy, "Begin", stored=False))
    assert [status == 200 for status, _ in answers] == [True, False]
    assert_one_attempt_left(other, name)


@each_kind
def test_a_repeated_undo_returns_one_attempt(proxy, other, name):
    other.lock(name, once="k", attempts=2).release()
    proxy.once("Fail", lambda call: (call.forward(), call.forward())[1])
    cancel_start(proxy, name, stall(proxy, "Begin"), attempts=2)
    other.lock(name, SOON, once="k", attempts=2).release()
    with pytest.raises(conch.NoAttempts):
        other.lock(name, SOON, once="k", attempts=2)


@pytest.mark.parametrize("method", ["Reserve", "Release"])
def test_a_start_that_is_cancelled_while_its_lease_begins(site_proxy, local, connect, name, method):
    cancel_start(site_proxy, name, stall(site_proxy, method), lease=LENGTH)
    assert_one_attempt_left(connect(local.addr["a"]), name)


def test_a_refused_lease_keeps_the_attempt(site_proxy, connect, name, monkeypatch):
    monkeypatch.setattr(_patience, "SHORT_OUTAGE", 0.01)
    client = connect(site_proxy.addr)
    site_proxy.rules["Reserve"] = refuse
    with pytest.raises(conch.ConchError, match="no room"):
        client.lock(name, once="k", lease=LENGTH)
    assert_one_attempt_left(client, name)


@each_kind
def test_a_failed_begin_keeps_the_attempt(proxy, connect, other, name):
    proxy.once("Begin", refuse_but_store)
    with pytest.raises(conch.ConchError, match="no room"):
        connect(proxy.addr).lock(name, 0, once="k")
    assert_one_attempt_left(other, name)


@each_kind
def test_a_cancellation_after_the_answer_keeps_the_attempt(cluster, other, name, monkeypatch):
    delivered, resolve = threading.Event(), conch._thread._loop.resolve

    def deliver(future, result):
        resolve(future, result)
        delivered.set()

    async def main():
        async with conch.AsyncConch(cluster.addr["a"]) as client:
            monkeypatch.setattr(conch._thread._loop, "resolve", deliver)
            task = asyncio.create_task(client.lock(name, once="k"))
            await asyncio.sleep(0)
            assert delivered.wait(LONG)  # This blocks the loop, so the task has not got its hold.
            task.cancel()
            with pytest.raises(asyncio.CancelledError):
                await task

    asyncio.run(main())
    assert_one_attempt_left(other, name)


@pytest.mark.skipif(not hasattr(signal, "pthread_kill"), reason="it needs signals for threads")
@each_kind
def test_ctrl_c_keeps_the_attempt(proxy, other, name, cleanup):
    interrupt_begin(proxy, cleanup)
    with pytest.raises(KeyboardInterrupt), conch.Conch(proxy.addr) as client:
        client.lock(name, once="k")
    assert_one_attempt_left(other, name)


@pytest.mark.skipif(not hasattr(signal, "pthread_kill"), reason="it needs signals for threads")
def test_a_second_ctrl_c_keeps_the_attempt(proxy, connect, other, name, monkeypatch, cleanup):
    waits, await_undo = [], _jobs.Run.await_undo

    async def interrupt_first_wait(run):
        waits.append(run)
        if len(waits) == 1:
            press_ctrl_c()
        await await_undo(run)

    monkeypatch.setattr(_jobs.Run, "await_undo", interrupt_first_wait)
    interrupt_begin(proxy, cleanup)
    with pytest.raises(KeyboardInterrupt):
        connect(proxy.addr).lock(name, once="k")

    # Python warns of a coroutine that is made again but never started.
    until(lambda: len(waits) == 2, "the interrupted wait begins again")
    assert_one_attempt_left(other, name)


@pytest.mark.parametrize("answers", [True, False])
@each_kind
def test_the_lock_is_freed_if_the_undo_fails(proxy, other, name, answers, monkeypatch):
    def refuse_field(call):
        return 400, {"code": "invalid_argument", "message": 'unknown field "notStarted"'}

    if not answers:
        monkeypatch.setattr(_jobs, "_FAIL_WAIT", 0.1)
    proxy.rules["Fail"] = refuse_field if answers else proxy.hang
    cancel_start(proxy, name, stall(proxy, "Begin"))
    with pytest.raises(conch.NoAttempts):
        other.lock(name, SOON, once="k")
    assert len(proxy.seen("Fail")) <= 1


@each_kind
def test_a_skip_needs_no_undo(proxy, connect, name):
    client = connect(proxy.addr)
    with pytest.raises(conch.NoJob):
        client.lock(name, rerun=True)
    with client.lock(name, once="k"):
        pass
    with pytest.raises(conch.Done):
        client.lock(name, once="k")
    assert not proxy.seen("Fail")
