"""Several locks in one call."""

import asyncio
import contextlib

import pytest
from peers import LONG, SOON, until

import conch
from conch import _several
from conch._thread import _loop


@pytest.fixture
def names(name):
    return [f"{name}-a", f"{name}-b"]


def are_free(client, names):
    client.lock_all(names, SOON).release()
    return True


def lose(*holds):
    _loop.post(lambda: [hold._tenure.end("it is cut off") for hold in holds])


def test_the_order_is_that_of_go():
    # Go sorts the normalized names by their bytes of UTF-8. UTF-16 would swap the last two.
    given = ["\U0001f512", "\uff5e", "e\u0301", "\xe9", "b", " b ", "a-2", "a\u201110", "Z"]
    ordered = ["Z", "a-10", "a-2", "b", "\xe9", "\uff5e", "\U0001f512"]
    assert _several.in_order(iter(given)) == ordered == sorted(ordered, key=str.encode)


@pytest.mark.parametrize("names", ["ab", b"ab", None, ["a", 7]])
def test_bad_names_are_refused(one, names):
    with pytest.raises(TypeError, match="must be a"):
        one.lock_all(names)


def test_opposite_orders_do_not_block_each_other(cluster, one, names, background):
    def transfer():
        for _ in range(20):
            with one.lock_all([*names, f" {names[0]}"], SOON) as holds:
                assert list(holds) == names and holds[names[0]].token and holds.left() > 0

    async def transfer_back():
        async with conch.AsyncConch(cluster.addr["b"]) as client:
            for _ in range(20):
                async with client.lock_all(names[::-1], SOON) as holds:
                    await holds[names[1]].set_note(b"paid")
            await (await client.lock_all(names)).release()

    for done in background(transfer), background(asyncio.run, transfer_back()):
        done.result(LONG)


def test_no_names_are_no_locks(one):
    with one.lock_all([]) as holds:
        assert len(holds) == 0 and holds.left() > 0


@pytest.mark.parametrize("wait", [0, 0.2])
def test_a_failure_leaves_no_lock(one, other, names, wait):
    with other.lock(names[1]), pytest.raises(conch.NotAcquired):
        one.lock_all(names, wait)
    assert are_free(other, names)


def test_one_wait_is_for_all_locks(proxy, connect, names):
    proxy.once("Acquire", lambda call: proxy.closing.wait(1) or call.forward())
    connect(proxy.addr).lock_all(names, 10).release()
    first, second = (float(call.fields["wait"][:-1]) for call in proxy.seen("Acquire"))
    assert second < first - 0.9


def test_a_loss_ends_the_wait(cluster, one, other, names, background):
    with other.lock(names[1]):
        waiting = background(one.lock_all, names)
        cluster.await_waiters(names[1], 1)
        assert cluster.run("unlock", "--force", names[0], "--reason", "stuck").returncode == 0
        error = waiting.exception(SOON)
        assert isinstance(error, conch.Lost) and error.lock == names[0]
        cluster.await_waiters(names[1], 0)


def test_closing_ends_the_wait(cluster, one, other, names, background):
    with other.lock(names[1]):
        waiting = background(one.lock_all, names)
        cluster.await_waiters(names[1], 1)
        one.close()
        assert isinstance(waiting.exception(SOON), conch.Closed)


def test_a_loss_ends_the_block_and_frees_the_rest(one, other, names):
    with pytest.raises(conch.Lost, match="cut off"), one.lock_all(names) as holds:
        lose(holds[names[1]])
        until(lambda: not holds.left())
    with pytest.raises(conch.Lost):
        holds.check()
    assert are_free(other, names)


def test_a_block_does_not_begin_after_a_loss(one, other, names):
    holds = one.lock_all(names)
    lose(holds[names[0]])
    until(lambda: not holds.left())
    with pytest.raises(conch.Lost), holds:
        pytest.fail("the block runs")
    assert are_free(other, names)


def test_the_exception_of_the_block_is_kept(one, other, names):
    with pytest.raises(KeyError), one.lock_all(names) as holds:
        lose(*holds.values())
        until(lambda: not holds.left())
        raise KeyError
    assert are_free(other, names)


def test_a_block_cannot_take_one_of_its_locks(one, names):
    with one.lock_all(names), pytest.raises(conch.ConchError, match="would wait for itself"):
        one.lock(names[1])


@pytest.mark.parametrize("lost", [[0], [1], [0, 1]], ids=str)
def test_a_loss_cancels_the_block(cluster, other, names, lost):
    async def main():
        async with conch.AsyncConch(cluster.addr["a"]) as client:
            with pytest.raises(conch.Lost, match="cut off"):
                async with client.lock_all(names) as holds:
                    lose(*(holds[names[i]] for i in lost))
                    await asyncio.sleep(LONG)
            assert await asyncio.to_thread(are_free, other, names)

    asyncio.run(main())


@pytest.mark.parametrize("way", ["task", "thread"])
def test_a_cancelled_caller_keeps_no_lock(cluster, one, other, names, way):
    async def main():
        async with conch.AsyncConch(cluster.addr["a"]) as client:
            with other.lock(names[1]):
                if way == "task":
                    task = asyncio.ensure_future(client.lock_all(names))
                else:
                    task = asyncio.ensure_future(asyncio.to_thread(one.lock_all, names))
                await asyncio.to_thread(cluster.await_waiters, names[1], 1)
                task.cancel()
                with contextlib.suppress(asyncio.CancelledError):
                    await task
            assert await asyncio.to_thread(are_free, other, names)

    asyncio.run(main())


def test_async_with_needs_the_async_client(one, other, names):
    async def main():
        async with one.lock_all(names):
            pass

    with pytest.raises(TypeError, match="AsyncConch"):
        asyncio.run(main())
    assert are_free(other, names)
