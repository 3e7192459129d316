"""The interface for asyncio, and tasks that are cancelled at bad moments."""

import asyncio
import gc
import sys
import threading
import time

import pytest
from peers import LONG, SOON, until

import conch


def test_async_with_and_await(cluster, name):
    async def main():
        async with conch.AsyncConch(cluster.addr["a"]) as client:
            async with client.lock(name) as first:
                await first.set_note(b"row 17")
                with pytest.raises(conch.NotAcquired):
                    await client.lock(name, wait=0)
                waiter = asyncio.create_task(client.lock(name))
            second = await waiter
            assert second.token > first.token and await second.note() == b"row 17"
            await second.downgrade()
            async with client.lock(name, SOON, shared=True) as third:
                await third.release()
                assert await third.wait()
                await asyncio.sleep(0.01)  # A release cancels nothing.
        assert second.left() == 0

    asyncio.run(main())


def test_async_with_on_a_blocking_client_keeps_no_lock(one, other, name):
    async def main():
        async with one.lock(name):
            pass

    with pytest.raises(TypeError, match="use AsyncConch"):
        asyncio.run(main())
    other.lock(name, SOON).release()


def test_many_tasks_take_turns(cluster, name):
    inside = []

    async def work(client):
        async with client.lock(name) as hold:
            inside.append(hold)
            await asyncio.sleep(0)
            assert inside.pop() is hold and not inside
        return hold.token

    async def main():
        async with conch.AsyncConch(cluster.addr["a"]) as client:
            return await asyncio.gather(*(work(client) for _ in range(100)))

    assert len(set(asyncio.run(main()))) == 100


def test_a_loss_cancels_the_block(cluster, name):
    async def main():
        async with conch.AsyncConch(cluster.addr["a"]) as client:
            with pytest.raises(conch.Lost, match="stuck"):
                async with client.lock(name):
                    cluster.run("unlock", "--force", name, "--reason", "stuck")
                    await asyncio.sleep(LONG)
                    pytest.fail("the block goes on")
            if sys.version_info >= (3, 11):
                assert asyncio.current_task().cancelling() == 0
            async with client.lock(name, SOON):
                pass

    asyncio.run(main())


@pytest.mark.skipif(sys.version_info < (3, 11), reason="tasks do not count cancellations")
def test_a_loss_does_not_swallow_another_cancellation(cluster, name):
    async def main():
        client = conch.AsyncConch(cluster.addr["a"])
        async with client.lock(name):
            cluster.run("unlock", "--force", name, "--reason", "stuck")
            try:
                await asyncio.sleep(LONG)
            finally:
                asyncio.current_task().cancel()

    with pytest.raises(asyncio.CancelledError):
        asyncio.run(main())


def test_a_cancelled_waiter_leaves_the_queue(cluster, other, name):
    async def main():
        async with conch.AsyncConch(cluster.addr["a"]) as client:
            with other.lock(name):
                waiter = asyncio.create_task(client.lock(name))
                await asyncio.to_thread(cluster.await_waiters, name, 1)
                waiter.cancel()
                await asyncio.wait([waiter])
                cluster.await_waiters(name, 0)

    asyncio.run(main())


def test_a_grant_for_a_cancelled_task_is_given_back(proxy, other, name):
    async def main():
        async with conch.AsyncConch(proxy.addr) as client:
            waiter = asyncio.create_task(client.lock(name))
            await asyncio.sleep(0)
            proxy.await_call("Ticket")  # It blocks the loop, so the task does not get its hold.
            waiter.cancel()
            await asyncio.wait([waiter])
            assert waiter.cancelled()
            other.lock(name, SOON).release()

    asyncio.run(main())


def test_cancellation_at_any_moment_leaves_the_lock_free(cluster, other, name):
    async def work(client):
        async with client.lock(name) as hold:
            await hold.set_note(b"x")

    async def main():
        async with conch.AsyncConch(cluster.addr["a"]) as client:
            for step in range(60):
                task = asyncio.create_task(work(client))
                await asyncio.sleep(0)
                time.sleep(step % 20 * 0.0002)
                for _ in range(step // 20):
                    await asyncio.sleep(0.001)
                while task.cancel():
                    await asyncio.sleep(0)
                other.lock(name, SOON).release()

    asyncio.run(main())


@pytest.mark.parametrize("wrapped", [False, True])
def test_a_thread_whose_task_was_cancelled_keeps_no_lock(cluster, one, other, name, wrapped):
    async def main():
        with other.lock(name):
            call = (lambda: one.lock(name),) if wrapped else (one.lock, name)
            waiter = asyncio.create_task(asyncio.to_thread(*call))
            await asyncio.to_thread(cluster.await_waiters, name, 1)
            waiter.cancel()
            await asyncio.wait([waiter])

    asyncio.run(main())
    other.lock(name, SOON).release()


def test_a_thread_keeps_the_locks_that_are_in_use(one, other, name):
    holds, cancelled = [], threading.Event()

    def work():
        holds.append(one.lock(name + "-kept"))
        cancelled.wait(LONG)

    async def main():
        await asyncio.to_thread(one.lock, name)
        worker = asyncio.create_task(asyncio.to_thread(work))
        await asyncio.to_thread(until, lambda: holds)
        worker.cancel()
        await asyncio.wait([worker])
        cancelled.set()

    asyncio.run(main())
    gc.collect()
    for lock in name, name + "-kept":
        with pytest.raises(conch.NotAcquired):
            other.lock(lock, 0.1)
