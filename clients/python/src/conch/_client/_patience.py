"""How long a holder waits during an outage. Go has its limits in internal/jobs/reservation."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Awaitable, Callable
from typing import TypeVar

from .._clock import backoff, now
from .._errors import ConchError

T = TypeVar("T")

_REFUSED = "NOTES_FULL"

SHORT_OUTAGE = 45.0  # It ends before cron's next minute, so that starts do not pile up.
_MIN_PATIENCE = 10.0  # what a start that has waited still gets
RELEASE_TIME = 15.0  # how long a release waits for the removal of a long lease
CLOSE_TIME = 2.0  # replaces RELEASE_TIME for close, and for a start that has failed
WARN_TIME = 1.0  # how long a release waits for its warning to be logged


def warn_after(lease: float) -> float:
    """Return how long a renewal may take before the holder is warned."""
    return min(lease / 5, 60.0)


class Patience:
    """The time for which a start or a result is repeated. It counts from the first refusal."""

    def __init__(self, lease: float):
        self.length, self.end = min(lease, SHORT_OUTAGE), math.inf
        self._asked = now()

    def was_refused(self) -> bool:
        """Report whether the voters have refused a write."""
        return self.end < math.inf

    async def insist_in_visit(self, end: float, write: Callable[[], Awaitable[T]]) -> T:
        """Insist while holding the lock. A failure ends the patience.

        If each start in a queue kept the lock for its whole patience, a full store would make them
        pile up. So the wait for the lock counts, too.
        """
        end = min(end, max(self._asked + self.length, now() + _MIN_PATIENCE))
        try:
            return await self.insist(end, write)
        except ConchError as error:
            if error.name == _REFUSED:
                self.end = now()
            raise

    async def insist(self, end: float, write: Callable[[], Awaitable[T]]) -> T:
        """Repeat a refused write until the patience is over, or the end has come."""
        pauses = backoff(1.0)
        while True:
            try:
                return await write()
            except ConchError as error:
                if error.name != _REFUSED:
                    raise
                self.end, pause = min(self.end, now() + self.length), next(pauses)
                if now() + 2 * pause >= min(self.end, end):  # The attempt needs time, too.
                    raise
            await asyncio.sleep(pause)
