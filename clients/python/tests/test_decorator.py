"""with_lock."""

import asyncio
import contextlib
import functools
import inspect
from unittest import mock

import pytest
from kinds import each_kind
from peers import LONG, SOON, is_taken, until

import conch
from conch._thread import _loop

CLIENTS = [conch.Conch, conch.AsyncConch]


def lose_all(client):
    _loop.post(lambda: [hold.end("it is cut off") for hold in list(client._client._holds.values())])


def traced(function):
    return functools.wraps(function)(lambda *args: function(*args))


def generator():
    yield


async def async_generator():
    yield


async def coroutine():
    pass


class Block(contextlib.ContextDecorator):
    def __enter__(self):
        pass

    def __exit__(self, *error):
        pass


@each_kind
def test_each_call_holds_the_lock(kind, one, other, name):
    class Report:
        @one.with_lock(name, SOON, **kind.arguments(name))
        def write(self, title: str, *, pages: int = 1):
            """Write a report."""
            return is_taken(other, name), title, pages

    assert not is_taken(other, name)
    assert [Report().write("sales", pages=n) for n in (2, 3)] == [
        (True, "sales", 2),
        (True, "sales", 3),
    ]
    other.lock(name, SOON).release()
    assert Report.write.__doc__ == "Write a report."
    assert list(inspect.signature(Report.write).parameters) == ["self", "title", "pages"]


@pytest.mark.parametrize("wrap", [lambda f: f, traced, functools.partial])
def test_each_call_of_a_coroutine_holds_the_lock(cluster, other, name, wrap):
    async def work(title):
        await asyncio.sleep(0)
        return is_taken(other, name), title

    async def main():
        async with conch.AsyncConch(cluster.addr["a"]) as client:
            locked = client.with_lock(name)(wrap(work))
            assert inspect.iscoroutinefunction(locked)
            assert await asyncio.gather(locked("a"), locked("b")) == [(True, "a"), (True, "b")]
            other.lock(name, SOON).release()

    asyncio.run(main())


def test_a_job_runs_once(one, name):
    results = iter([KeyError, None])

    @one.with_lock(name, every="month", attempts=2)
    def job():
        if error := next(results):
            raise error

    with pytest.raises(KeyError):
        job()
    job()
    with pytest.raises(conch.Done):
        job()


def test_a_loss_replaces_the_result(one, name):
    @one.with_lock(name)
    def work():
        (hold,) = one._client._holds.values()
        lose_all(one)
        return until(hold.has_ended)

    with pytest.raises(conch.Lost):
        work()


def test_a_loss_cancels_a_coroutine(cluster, name):
    async def main():
        async with conch.AsyncConch(cluster.addr["a"]) as client:

            @client.with_lock(name)
            async def work():
                lose_all(client)
                await asyncio.sleep(LONG)

            await work()

    with pytest.raises(conch.Lost):
        asyncio.run(main())


def test_recursion_does_not_wait_for_itself(one, name):
    @one.with_lock(name)
    def work():
        work()

    with pytest.raises(conch.ConchError, match="would wait for itself"):
        work()


@pytest.mark.parametrize("make", CLIENTS)
def test_decorating_contacts_nobody(make, monkeypatch, tmp_path):
    monkeypatch.setenv("CONCH_CREDENTIAL_FILE", str(tmp_path / "missing"))
    client = make(lazy=True)
    client.with_lock("x", "5m", schedule="@daily", lease="5m")(
        print if make is conch.Conch else coroutine
    )
    assert not client._clients


@pytest.mark.parametrize("make", CLIENTS)
@pytest.mark.parametrize(
    ("name", "options", "why"),
    [
        (print, {}, "needs the name of a lock"),
        (7, {}, "name must be a str"),
        (" ", {}, "is empty"),
        ("x", {"timeout": 1}, "timeout"),
        ("x", {"wait": "soon"}, "wait='soon'"),
        ("x", {"take": 2}, "take needs slots"),
        ("x", {"once": "a", "every": "day"}, "contradict"),
        ("x", {"every": "day", "at": "3 pm"}, "time of day"),
        ("x", {"every": "day", "shared": True}, "whole lock"),
        ("x", {"lease": 0}, "1 s to 30 days"),
        ("x", {"owner": ""}, "owner is empty"),
    ],
)
def test_arguments_are_checked_at_once(make, name, options, why):
    with pytest.raises((TypeError, ValueError, conch.LeaseLength), match=why):
        make(lazy=True).with_lock(name, **options)


@pytest.mark.parametrize("make", CLIENTS)
@pytest.mark.parametrize(
    ("function", "why"),
    [
        (generator, "is a generator"),
        (functools.partial(generator), "is a generator"),
        (async_generator, "is a generator"),
        (contextlib.contextmanager(generator), "is a context manager"),
        (contextlib.asynccontextmanager(async_generator), "is a context manager"),
        (Block, "a function or a method"),
        (Block(), "context manager"),
        (staticmethod(print), "below @staticmethod"),
    ],
)
def test_a_late_function_is_refused_at_once(make, function, why):
    with pytest.raises(TypeError, match=why):
        make(lazy=True).with_lock("x")(function)


def test_each_client_takes_its_own_kind_of_function():
    with pytest.raises(TypeError, match="of an AsyncConch"):
        conch.Conch(lazy=True).with_lock("x")(coroutine)
    with pytest.raises(TypeError, match="of a Conch"):
        conch.AsyncConch().with_lock("x")(is_taken)


@pytest.mark.parametrize(
    "function",
    [
        generator,
        async_generator,
        coroutine,
        contextlib.contextmanager(generator),
        contextlib.asynccontextmanager(async_generator),
        Block,
        lambda: map(print, []),
    ],
)
def test_late_work_is_refused_as_a_result(cluster, one, other, name, function):
    async def returns_it():
        return function()

    async def main():
        async with conch.AsyncConch(cluster.addr["a"]) as client:
            await client.with_lock(name)(returns_it)()

    for call in one.with_lock(name)(lambda: function()), lambda: asyncio.run(main()):
        with pytest.raises(TypeError, match="would run after the lock is released"):
            call()
        other.lock(name, SOON).release()


def test_finished_work_is_accepted(one, name, tmp_path):
    listed = functools.wraps(generator)(lambda: list(generator()))
    assert one.with_lock(name)(listed)() == [None]
    assert one.with_lock(name)(Block()(lambda: 7))() == 7
    one.with_lock(name)(open)(tmp_path / "report", "w").close()


@pytest.mark.parametrize(
    "make_hold",
    [
        mock.MagicMock,
        functools.partial(mock.MagicMock, spec=conch.Hold),
        functools.partial(mock.create_autospec, conch.Hold, instance=True),
        contextlib.nullcontext,
    ],
)
def test_a_mock_can_stand_for_the_hold(make_hold):
    with mock.patch.object(conch.Conch, "lock", autospec=True, return_value=make_hold()) as lock:
        client = conch.Conch(lazy=True)
        assert client.with_lock("report", wait=5)(lambda: 7)() == 7
    lock.assert_called_once_with(client, "report", wait=5)
