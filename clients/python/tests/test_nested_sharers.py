"""A sharer inside a sharer is warned if a request between them waits for the outer hold."""

import asyncio
import contextlib
import sys

import pytest
from peers import LONG, SOON, SOURCE, until

import conch
from conch._features import _nested

WARNING = "waits behind another request"

# The options of both nested holds, and those of a request that the outer hold keeps out.
each_share = pytest.mark.parametrize(
    ("share", "between"),
    [
        ({"shared": True}, {}),
        ({"slots": 3}, {}),
        ({"slots": 3}, {"slots": 3, "take": 3}),
    ],
)


@pytest.fixture(autouse=True)
def impatient(monkeypatch):
    monkeypatch.setattr(_nested, "_OWN_WAIT", 0)
    monkeypatch.setattr(_nested, "_NEXT_LOOK", 0.01)


@pytest.fixture
def come_between(cluster, other, name, background, caplog):
    """Make a request that gives up after the warning. The result says whether that came."""

    def give_up():
        try:
            return until(lambda: WARNING in caplog.text)
        finally:
            other.close()

    def request(**options):
        background(other.lock, name, **options)
        cluster.await_waiters(name, 1)
        return background(give_up)

    return request


@contextlib.contextmanager
def wrapped(hold):
    """Hide the with statement of a hold from the stack of the inner call."""
    with hold:
        yield


@each_share
@pytest.mark.parametrize("wrap", [lambda hold: hold, wrapped], ids=["plain", "wrapped"])
def test_a_thread_is_warned(one, name, come_between, share, between, wrap):
    with wrap(one.lock(name, **share)):
        warned = come_between(**between)
        with one.lock(name, **share):
            assert warned.result()


@pytest.mark.parametrize(
    ("of_client", "of_call"), [("", "a\tb\n"), (" web1\n", ""), ("web1", " "), (" ", "")]
)
def test_a_label_that_the_peer_cleans_is_recognized(
    cluster, connect, name, come_between, of_client, of_call
):
    client = connect(cluster.addr["a"], label=of_client)
    with client.lock(name, shared=True):
        warned = come_between()
        with client.lock(name, label=of_call, shared=True):
            assert warned.result()


@each_share
def test_a_task_is_warned(cluster, name, come_between, share, between):
    async def main():
        async with conch.AsyncConch(cluster.addr["a"]) as client, client.lock(name, **share):
            warned = come_between(**between)
            async with client.lock(name, **share):
                assert warned.result()

    asyncio.run(main())


def test_a_reader_behind_a_long_queue_is_warned(cluster, one, name, background, caplog):
    async def crowd():
        async with conch.AsyncConch(cluster.addr["a"]) as client:
            writers = asyncio.gather(*(client.lock(name) for _ in range(300)))
            try:
                await asyncio.to_thread(until, lambda: WARNING in caplog.text)
            finally:
                writers.cancel()
                await asyncio.wait([writers])
                writers.exception()

    with one.lock(name, shared=True):
        warned = background(asyncio.run, crowd())
        until(lambda: cluster.why(name).get("more"))
        with one.lock(name, shared=True):
            warned.result()


@pytest.mark.parametrize("wrap", [lambda hold: hold, wrapped], ids=["plain", "wrapped"])
def test_a_wait_for_the_slot_of_another_gets_no_warning(
    proxy, connect, other, name, background, caplog, wrap
):
    def release_after_some_looks():
        proxy.await_call("Get", 3)
        theirs.release()

    client, theirs = connect(proxy.addr), other.lock(name, slots=2)
    with wrap(client.lock(name, SOON, slots=2)):
        released = background(release_after_some_looks)
        with client.lock(name, slots=2):
            released.result(LONG)
    assert not caplog.messages


READER = """
import conch, logging, os, sys, threading
def end(record):
    print(record.getMessage(), flush=True)
    os._exit(0)
logging.getLogger("conch").addFilter(end)
client, name = conch.Conch(sys.argv[1]), sys.argv[2]
threading.Thread(target=client.lock, args=(name, 60), daemon=True).start()
try:
    while True:
        client.lock(name, 0, shared=True).release()
except conch.NotAcquired:  # The writer is waiting.
    client.lock(name, shared=True)
"""


@pytest.mark.skipif(sys.platform != "linux", reason="needs the ancestors of a process")
def test_a_reader_inside_conch_lock_is_warned(cluster, name):
    program = "env", f"PYTHONPATH={SOURCE}", sys.executable, "-c", READER, cluster.addr["a"], name
    assert WARNING in cluster.run("lock", name, "--shared", "--", *program).stdout
