"""Keeps most of a crowd of waiters in the client. It follows package line in Go.

When a peer stops or a connection breaks, each request that was sent has to be made again, on the
thread that also moves the holds. Thousands of them would cost those holds their leases, and a peer
allows a session only 1,024.

The rule is: a request is sent if no other request for its lock waits at the peer, or if the client
has fewer than CROWD holds and requests. Other callers wait in a line for their lock, in order. So
every line has a request under way, and the end of that request moves the line on.

Readers that came to the peer one at a time would also enter one at a time, with a writer between
any two. So sharers and steps may use half of the remaining room, in groups of limited size.
"""

from __future__ import annotations

import asyncio
import collections
import functools
import math
from collections.abc import Callable, Coroutine, Sized
from typing import Any, NamedTuple, NoReturn

from .._clock import now
from .._thread._loop import start
from .._thread._waiting import Semaphore

CROWD = 512
# Up to _MAX_GROUP requests for a lock may wait at the peer together, below this many in all.
GROUP_CROWD, _MAX_GROUP = 768, 128
_MAX_OWNER_CHECKS = 64  # Each may take a place in the session.

# A watch runs while its caller waits in line. Its exception ends the wait.
Watch = Callable[[], Coroutine[Any, Any, NoReturn]]


class Key(NamedTuple):
    """The name of a line. An owner that has the lock must not stand behind those who wait."""

    lock: str
    owner: str | None = None
    is_step: bool = False


class Lines:
    """The lines of one client. A request whose key is None only counts, and never waits."""

    def __init__(self, holds: Sized):
        self._holds = holds
        self._requests = 0
        self._under_way = collections.Counter["Key | None"]()
        # A caller stays in its line until it runs again, so that no new caller can pass it.
        # Each has a future for its turn, and the argument in_group.
        self._lines: dict[Key, collections.OrderedDict[asyncio.Future[None], bool]] = {}

    @functools.cached_property
    def owner_checks(self) -> Semaphore:
        """Limits how many callers in line check at once whether their owner has the lock."""
        return Semaphore(_MAX_OWNER_CHECKS)  # Python 3.9 must make it on the loop's thread.

    async def enter(self, key: Key | None, end: float, in_group: bool, watch: Watch | None) -> bool:
        """Wait until a request may be sent, and report whether that was in time. If so, leave."""
        if key is None or (key not in self._lines and self._allows(key, in_group)):
            self._count(key, 1)
            return True

        turn: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        line, in_time = self._lines.setdefault(key, collections.OrderedDict()), False
        line[turn] = in_group
        watching = start(watch()) if watch else None
        try:
            events: list[asyncio.Future[Any]] = [turn, watching] if watching else [turn]
            timeout = None if end == math.inf else end - now()
            await asyncio.wait(events, timeout=timeout, return_when=asyncio.FIRST_COMPLETED)
            if watching and watching.done():
                watching.result()
            in_time = turn.done() and now() < end
            return in_time
        finally:
            if watching:
                watching.cancel()
            del line[turn]
            if not line:
                del self._lines[key]
            if turn.done() and not in_time:
                self.leave(key)
            else:
                self._advance(key)

    def leave(self, key: Key | None) -> None:
        """Take note that a request was granted or has failed."""
        self._count(key, -1)
        if key:
            self._advance(key)
        self.fill()

    def fill(self) -> None:
        """Give the room below GROUP_CROWD to the lines. Call it when a hold has ended."""
        for key in self._lines:
            if self._used() >= GROUP_CROWD:
                return
            self._advance(key)

    def _advance(self, key: Key) -> None:
        """Give the first caller of a line its turn, if the rule allows that."""
        if key not in self._lines:
            return
        first, in_group = next(iter(self._lines[key].items()))
        if not first.done() and self._allows(key, in_group):
            self._count(key, 1)
            first.set_result(None)

    def _allows(self, key: Key, in_group: bool) -> bool:
        of_lock, used = self._under_way[key], self._used()
        fits_group = in_group and of_lock < _MAX_GROUP and used < GROUP_CROWD
        return used < CROWD or not of_lock or fits_group

    def _used(self) -> int:
        return len(self._holds) + self._requests

    def _count(self, key: Key | None, change: int) -> None:
        self._requests += change
        self._under_way[key] += change
        if not self._under_way[key]:
            del self._under_way[key]
