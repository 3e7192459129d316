"""The time for which a hold is certain, by this program's clock."""

from __future__ import annotations

import math
import os

from .. import _clock
from .._wire._link import Message

_SLACK = 0.002  # A lease counts as this much shorter, because clocks differ in rate.
_MAX_MARGIN = 0.1

EXPIRED = "its lease was not renewed in time"


def end_of(lease: Message) -> float:
    """Return when a lease in an answer ends. It counts from a request, however late the answer."""
    length = _clock.parse_duration(lease["length"])
    asked = int(lease.get("askedNs", 0)) / 1e9
    return end_after(min(asked, _clock.now()), length)  # No request was sent in the future.


def end_after(asked: float, length: float) -> float:
    """Return when a lease ends, given a reading of the clock from before its request."""
    return asked + length - abs(length) * _SLACK


class Lateness:
    """Notices when the package's thread runs late, because that can explain the end of a lease."""

    def __init__(self, term: float):
        self._term = term
        self._due = math.inf
        self._worst, self._worst_at = 0.0, -math.inf

    def plan_check(self, left: float) -> float:
        """Return the seconds until the next check of a lease, and expect the thread back then."""
        # Timers run slow while the clock is steered, and stand still while the machine sleeps.
        pause = min(0.9 * left, 1)
        self._due = _clock.now() + pause
        return pause

    def arrive(self) -> None:
        """Take note that the thread runs again."""
        now = _clock.now()
        late, self._due = now - self._due, math.inf
        if late > self._worst or now - self._worst_at > self._term:
            self._worst, self._worst_at = late, now

    def explain(self, deadline: float) -> str | None:
        """Say how late the thread was in the last term of a lease, if that matters."""
        late = _clock.now() - self._due  # Another thread may ask while this one is still waiting.
        if self._worst_at > deadline - 2 * self._term:
            late = max(late, self._worst)
        if late < self._term / 20:
            return None
        return (
            f"The thread that renews it ran {late:.1f}s late. Other threads of this program kept"
            " the GIL, or the process was stopped or short of CPU time"
        )


class Lease:
    """A lease runs until it ends, a margin before its deadline or by `end`. Nothing revives it.

    Any thread may read it. It has no mutex, so that signal handlers and forked children can, too.
    """

    def __init__(self, deadline: float, term: float):
        self.deadline = deadline
        self._margin = _MAX_MARGIN
        self._causes: list[str] = []  # Appending is atomic, and only the first one counts.
        self._pid = os.getpid()
        self.lateness = Lateness(term)
        self.set_term(term)

    def set_term(self, term: float) -> None:
        """Make the margin small enough for leases of this length."""
        self._margin = min(self._margin, term / 16)

    def is_inherited(self) -> bool:
        """Report whether the lease belongs to the process that this one was forked from."""
        return self._pid != os.getpid()

    def left(self) -> float:
        """Return the seconds until the lease ends, or 0 if it has ended."""
        if self.is_inherited():
            self.end("it belongs to the process that this one was forked from")
        if self._causes:
            return 0.0

        now = _clock.now()
        left = self.deadline - self._margin - now
        if left <= 0:
            self.end(EXPIRED)
            return 0.0
        return left

    def cause(self) -> str | None:
        """Return why the lease has ended, or None if it runs."""
        return None if self.left() else self._causes[0]

    def extend(self, deadline: float) -> None:
        """Move the deadline forward, unless that would leave a gap."""
        if self.left():
            self.deadline = max(self.deadline, deadline)

    def end(self, cause: str) -> None:
        """End the lease, unless it has ended before."""
        if not self._causes:
            self._causes.append(cause)
