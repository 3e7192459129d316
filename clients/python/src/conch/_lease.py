"""The time for which a hold is certain, by this program's clock."""

from __future__ import annotations

import os

from . import _clock
from ._link import Message

_SLACK = 0.002  # A lease counts as this much shorter, because clocks differ in rate.
_MAX_MARGIN = 0.1

EXPIRED = "its lease was not renewed in time"


def end_of(lease: Message) -> float:
    """Return when a lease in an answer ends. It counts from a request, however late the answer."""
    length = _clock.parse_duration(lease["length"])
    return end_after(int(lease.get("askedNs", 0)) / 1e9, length)


def end_after(asked: float, length: float) -> float:
    """Return when a lease ends, given a reading of the clock from before its request."""
    return asked + length - abs(length) * _SLACK


class Lease:
    """A lease runs until it ends, a margin before its deadline or by `end`. Nothing revives it.

    Any thread may read it. It has no mutex, so that signal handlers and forked children can, too.
    """

    def __init__(self, deadline: float, term: float):
        self.deadline = deadline
        self._margin = _MAX_MARGIN
        self._causes: list[str] = []  # Appending is atomic, and only the first one counts.
        self._pid = os.getpid()
        self.set_term(term)

    def set_term(self, term: float) -> None:
        """Make the margin small enough for leases of this length."""
        self._margin = min(self._margin, term / 16)

    def is_inherited(self) -> bool:
        """Report whether the lease belongs to the process that this one was forked from."""
        return self._pid != os.getpid()

    def left(self) -> float:
        """Return the seconds until the lease ends, or 0 if it has ended."""
        now = _clock.now()
        left = self.deadline - self._margin - now
        if self.is_inherited():
            self.end("it belongs to the process that this one was forked from")
        elif left <= 0:
            self.end(EXPIRED)
        return 0.0 if self._causes else left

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
