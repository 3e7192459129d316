"""How long a holder waits during an outage. Go has its limits in internal/jobs/reservation."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Awaitable, Callable
from typing import TypeVar

from ._clock import backoff, now
from ._errors import ConchError

T = TypeVar("T")

SHORT_OUTAGE = 45.0  # It ends before cron's next minute, so that starts do not pile up.
RELEASE_TIME = 15.0  # how long a release waits for the removal of a long lease
CLOSE_TIME = 2.0  # replaces RELEASE_TIME for close, and for a start that has failed
WARN_TIME = 1.0  # how long a release waits for its warning to be logged


def warn_after(lease: float) -> float:
    """Return how long a renewal may take before the holder is warned."""
    return min(lease / 5, 60.0)


def is_refused(error: BaseException) -> bool:
    """Report whether the voters have refused to store a write."""
    return isinstance(error, ConchError) and error.name == "NOTES_FULL"


class Patience:
    """The time for which a start or a result is repeated. It counts from the first refusal."""

    def __init__(self, lease: float):
        self.length, self.end = min(lease, SHORT_OUTAGE), math.inf

    async def insist(self, end: float, write: Callable[[], Awaitable[T]]) -> T:
        """Repeat a refused write until the patience is over, or the end has come."""
        pauses = backoff(1.0)
        while True:
            try:
                return await write()
            except ConchError as error:
                if not is_refused(error):
                    raise
                self.end, pause = min(self.end, now() + self.length), next(pauses)
                if now() + 2 * pause >= min(self.end, end):  # The attempt needs time, too.
                    raise
            await asyncio.sleep(pause)
