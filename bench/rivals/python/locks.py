"""Takes free locks of one service as often as it can, and prints the result as JSON.

Each caller has locks of its own, so nobody waits for a holder.
"""

import argparse
import asyncio
import itertools
import json
import time
import zlib
from collections.abc import AsyncIterator, Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import (
    AbstractAsyncContextManager,
    AbstractContextManager,
    AsyncExitStack,
    ExitStack,
    asynccontextmanager,
    contextmanager,
)

import conch
import psycopg
import redis
import redis.asyncio

Lock = Callable[[str], AbstractContextManager[object]]
AsyncLock = Callable[[str], AbstractAsyncContextManager[object]]

LEASE = 5  # seconds, as in a default cluster of Conch
TAKE, GIVE = "select pg_advisory_lock(%s)", "select pg_advisory_unlock(%s)"


def connect(stack: ExitStack, service: str, url: str, callers: int) -> list[Lock]:
    """Returns each caller's way to lock. Callers share a client if its library allows that."""
    if service == "conch":
        return [stack.enter_context(conch.Conch(url)).lock] * callers
    if service == "redis":
        client = stack.enter_context(redis.Redis.from_url(url))
        return [lambda name: client.lock(name, timeout=LEASE)] * callers

    def advisory() -> Lock:
        connection = stack.enter_context(psycopg.connect(url, autocommit=True))

        @contextmanager
        def lock(name: str) -> Iterator[None]:
            key = [zlib.crc32(name.encode())]
            connection.execute(TAKE, key)
            yield
            connection.execute(GIVE, key)

        return lock

    return [advisory() for _ in range(callers)]


async def connect_async(stack: AsyncExitStack, service: str, url: str, callers: int) -> list[AsyncLock]:
    """Is connect for tasks."""
    if service == "conch":
        peers = await stack.enter_async_context(conch.AsyncConch(url))
        return [peers.lock] * callers
    if service == "redis":
        client = await stack.enter_async_context(redis.asyncio.Redis.from_url(url))
        return [lambda name: client.lock(name, timeout=LEASE)] * callers

    async def advisory() -> AsyncLock:
        connection = await psycopg.AsyncConnection.connect(url, autocommit=True)
        await stack.enter_async_context(connection)

        @asynccontextmanager
        async def lock(name: str) -> AsyncIterator[None]:
            key = [zlib.crc32(name.encode())]
            await connection.execute(TAKE, key)
            yield
            await connection.execute(GIVE, key)

        return lock

    return [await advisory() for _ in range(callers)]


class Run:
    """Hands out the names of locks until its time is over, and counts them."""

    def __init__(self, seconds: float, new_names: bool) -> None:
        self.seconds, self.new_names = seconds, new_names
        self.prefix = f"python-{time.time_ns()}"
        self.pairs: list[int] = []
        self.began, self.cpu = time.monotonic(), time.process_time()

    def names(self, caller: int) -> Iterator[str]:
        for count in itertools.count():
            if time.monotonic() - self.began > self.seconds:
                self.pairs.append(count)
                return
            yield f"{self.prefix}-{caller}-{count if self.new_names else 0}"

    def result(self) -> dict[str, float]:
        return {
            "Pairs": sum(self.pairs),
            "Seconds": time.monotonic() - self.began,
            "CPU": time.process_time() - self.cpu,
        }


def measure_threads(args: argparse.Namespace) -> dict[str, float]:
    def take(lock: Lock, names: Iterator[str]) -> None:
        for name in names:
            with lock(name):
                pass

    with ExitStack() as stack, ThreadPoolExecutor(args.callers) as pool:
        locks = connect(stack, args.service, args.url, args.callers)
        for seconds in (args.seconds / 4, args.seconds):  # The first run only warms up.
            run = Run(seconds, args.new_names)
            list(pool.map(take, locks, map(run.names, range(args.callers))))
        return run.result()


async def measure_tasks(args: argparse.Namespace) -> dict[str, float]:
    async def take(lock: AsyncLock, names: Iterator[str]) -> None:
        for name in names:
            async with lock(name):
                pass

    async with AsyncExitStack() as stack:
        locks = await connect_async(stack, args.service, args.url, args.callers)
        for seconds in (args.seconds / 4, args.seconds):  # The first run only warms up.
            run = Run(seconds, args.new_names)
            await asyncio.gather(*map(take, locks, map(run.names, range(args.callers))))
        return run.result()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("service", choices=["conch", "redis", "postgres"])
    parser.add_argument("url")
    parser.add_argument("--seconds", type=float, default=1)
    parser.add_argument("--callers", type=int, default=1)
    parser.add_argument("--tasks", action="store_true", help="the callers are tasks, not threads")
    parser.add_argument("--new-names", action="store_true", help="each lock has a new name")
    args = parser.parse_args()

    result = asyncio.run(measure_tasks(args)) if args.tasks else measure_threads(args)
    print(json.dumps(result))


if __name__ == "__main__":
    main()
