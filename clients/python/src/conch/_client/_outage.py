"""Says why a client waits for a peer, once for each outage."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Collection, Iterator

from .._errors import ConchError
from .._thread._log import Log
from .._wire._link import Forbidden
from ._patience import SHORT_OUTAGE

_LOCKOUT_ROUNDS = 5  # The socket of a starting peer is private for a moment.


class Outage:
    """The time until a client next has a connection."""

    def __init__(self, log: Log):
        self._log, self._why, self._warned = log, "no peer answers", False
        self._lockouts = 0  # rounds in a row in which every address was forbidden

    def add_round(self, failures: Collection[ConchError], why: str) -> None:
        """Take the failures of a round of the search. Warn if the user is locked out."""
        forbidden = failures and all(isinstance(error, Forbidden) for error in failures)
        self._why, self._lockouts = why, self._lockouts + 1 if forbidden else 0
        if self._lockouts == _LOCKOUT_ROUNDS:
            self._warned = True
            self._log.warn(why)

    @contextlib.contextmanager
    def waiting(self) -> Iterator[None]:
        """Surround a caller's wait for a peer, and warn if it outlasts a short outage."""
        timer = asyncio.get_running_loop().call_later(SHORT_OUTAGE, self._warn)
        try:
            yield
        finally:
            timer.cancel()

    def _warn(self) -> None:
        if not self._warned:
            self._warned = True
            self._log.warn(f"still waiting for a peer: {self._why}")
