"""The order in which an async leader learns of its stop: by the cancellation and by its hold."""

import asyncio
import contextlib
import sys
import threading
import time

import pytest
from peers import LONG, SOON, is_taken, output, until

import conch
from conch import _asyncio
from conch._features._candidacy import candidacies

CANCEL_TIME = _asyncio._CANCEL_TIME
OWN_LOOP = ["stop", "close"]
each_way = pytest.mark.parametrize("way", [*OWN_LOOP, "stop in a thread", "close in a thread"])


@pytest.fixture(autouse=True)
def no_loop_counts_as_blocked(monkeypatch):
    """On a busy machine, a pause of the event loop would let the hold show its stop first."""
    monkeypatch.setattr(_asyncio, "_CANCEL_TIME", LONG)


def lead_and_stop(cluster, name, work, way):
    """Run work(hold, leads) as a leader, and stop it once it has set the event leads."""

    async def main():
        leads = asyncio.Event()
        async with conch.AsyncConch(cluster.addr["a"]) as client:
            candidate = client.lead_in_background(name, lambda hold: work(hold, leads))
            await leads.wait()
            stopping = candidate.stop() if way.startswith("stop") else client.aclose()
            await (stopping if way in OWN_LOOP else asyncio.to_thread(asyncio.run, stopping))
            assert await candidate.stop(SOON)

    asyncio.run(main())


async def check_often(hold):
    while True:
        hold.check()
        time.sleep(0.01)  # The package's thread runs during this step.
        hold.check()
        await asyncio.sleep(0)


async def check_in_a_task(hold):
    await asyncio.gather(check_often(hold))


async def poll_left(hold):
    while hold.left():
        await asyncio.sleep(0)


@each_way
@pytest.mark.parametrize("steps", [check_often, check_in_a_task, poll_left, conch.AsyncHold.wait])
def test_a_stop_spares_the_cleanup(cluster, other, name, way, steps, caplog):
    seen = []

    async def work(hold, leads):
        leads.set()
        try:
            await steps(hold)
        except asyncio.CancelledError:
            seen.append("cancelled")
        finally:
            await hold.set_note(b"last words")
            seen.append(await asyncio.to_thread(is_taken, other, name))

    lead_and_stop(cluster, name, work, way)
    assert seen == ["cancelled", True] and not caplog.text
    other.lock(name, SOON).release()


def test_the_exit_spares_the_cleanup_in_another_thread(cluster, name):
    code = """
import asyncio, conch, sys, threading, time
conch._asyncio._CANCEL_TIME = float(sys.argv[3])
leads = threading.Event()
async def work(hold):
    leads.set()
    try:
        while True:
            time.sleep(0.01)
            hold.check()
            await asyncio.sleep(0)
    finally:
        await hold.set_note(b"last words")
        print("cleaned up")
async def main():
    conch.AsyncConch(sys.argv[1]).lead_in_background(sys.argv[2], work)
    await asyncio.Event().wait()
threading.Thread(target=asyncio.run, args=[main()], daemon=True).start()
leads.wait()
"""
    assert output(code, cluster.addr["a"], name, str(LONG)) == "cleaned up\n"


@each_way
def test_a_stop_spares_the_cleanup_of_a_child(cluster, other, name, way):
    seen = []

    async def child(hold):
        try:
            await check_often(hold)
        finally:
            seen.append(await asyncio.to_thread(is_taken, other, name))

    async def work(hold, leads):
        job = asyncio.create_task(child(hold))
        leads.set()
        try:
            await asyncio.sleep(2 * SOON)
        finally:
            job.cancel()
            await asyncio.wait([job])

    lead_and_stop(cluster, name, work, way)
    assert seen == [True]


@each_way
@pytest.mark.parametrize("pause", [0, 2 * SOON], ids=["busy", "asleep"])
@pytest.mark.parametrize("place", ["itself", "child"])
def test_a_cancelled_leader_sees_its_stop(cluster, name, way, pause, place):
    if (place, pause) == ("child", 0) and sys.version_info < (3, 11):
        pytest.skip("a task cannot tell whether it is being cancelled")
    seen = []

    async def steps(hold, leads):
        leads.set()
        with contextlib.suppress(asyncio.CancelledError):
            while True:
                await asyncio.sleep(pause)
        seen.extend([hold.left(), await hold.wait(0)])

    async def parent(hold, leads):
        await asyncio.create_task(steps(hold, leads))

    lead_and_stop(cluster, name, steps if place == "itself" else parent, way)
    assert seen == [0, True]


@pytest.mark.parametrize("way", OWN_LOOP)
def test_a_stopped_leader_begins_no_further_step(cluster, name, way):
    steps = []

    async def work(hold, leads):
        leads.set()
        while True:
            steps.append("step")
            await asyncio.sleep(0)

    lead_and_stop(cluster, name, work, way)
    assert steps == ["step"]


def test_a_thread_can_stop_a_leader_that_never_awaits(
    cluster, other, name, background, monkeypatch
):
    monkeypatch.setattr(_asyncio, "_CANCEL_TIME", CANCEL_TIME)
    leads, seen = threading.Event(), []

    async def work(hold):
        leads.set()
        until(lambda: not hold.left(), "the leader sees its stop")
        seen.append(is_taken(other, name))

    async def main():
        async with conch.AsyncConch(cluster.addr["a"]) as client:
            candidate = client.lead_in_background(name, work)
            stopping = background(lambda: leads.wait(LONG) and asyncio.run(candidate.stop(SOON)))
            assert await asyncio.wrap_future(stopping)

    asyncio.run(main())
    assert seen == [True]


@pytest.mark.parametrize("in_thread", [False, True])
def test_a_leader_that_is_stopped_just_after_its_election_does_not_begin(
    cluster, other, name, background, in_thread
):
    holds = []

    async def work(hold):
        holds.append(hold)

    async def main():
        async with conch.AsyncConch(cluster.addr["a"]) as client:
            with other.lock(name):
                candidate = client.lead_in_background(name, work)
                await asyncio.to_thread(cluster.await_waiters, name, 1)

            # The event loop is blocked from before the election until the stop.
            until(lambda: any(c.lock == name and c._tenure for c in candidacies()))
            if in_thread:
                background(asyncio.run, candidate.stop(0)).result(LONG)
            assert await candidate.stop(SOON)

    asyncio.run(main())
    assert not holds
    other.lock(name, SOON).release()


def test_a_loss_cancels_the_cleanup(cluster, name):
    seen = []

    async def work(hold, leads):
        leads.set()
        with contextlib.suppress(asyncio.CancelledError):
            await asyncio.sleep(2 * SOON)
        cluster.run("unlock", "--force", name, "--reason", "test")
        try:
            await asyncio.sleep(2 * SOON)
        except asyncio.CancelledError:
            seen.append(hold._is_lost())
            raise

    lead_and_stop(cluster, name, work, "stop")
    assert seen == [True]


def test_a_stop_spares_the_cleanup_after_a_loss(cluster, name):
    seen = []

    async def work(hold, leads):
        cluster.run("unlock", "--force", name, "--reason", "test")
        try:
            await asyncio.sleep(2 * SOON)
        finally:
            leads.set()
            await asyncio.to_thread(until, lambda: hold._tenure.dismissed)
            seen.append("cleaned up")

    lead_and_stop(cluster, name, work, "stop")
    assert seen == ["cleaned up"]


@pytest.mark.parametrize("way", OWN_LOOP)
def test_a_leader_that_stops_itself_is_cancelled_in_that_call(cluster, other, name, way):
    seen = []

    async def main():
        ended = asyncio.Event()

        async def work(hold):
            try:
                await (candidate.stop() if way == "stop" else client.aclose())
                seen.append("the call has returned")
            finally:
                seen.append(await asyncio.to_thread(is_taken, other, name))
                ended.set()

        async with conch.AsyncConch(cluster.addr["a"]) as client:
            async with client.lead_in_background(name, work) as candidate:
                await asyncio.wait_for(ended.wait(), SOON)

    asyncio.run(main())
    assert seen == [True]
    other.lock(name, SOON).release()
