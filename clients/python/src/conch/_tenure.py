"""One hold from its grant to its end: its lease, and the session that carries it."""

from __future__ import annotations

import asyncio
import math
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from . import _moving
from ._clock import now
from ._errors import Lost
from ._lease import EXPIRED, Lease, end_of
from ._link import Message
from ._loop import spawn, urgently
from ._memo import Memo
from ._session import TELL_TIME, Session
from ._waiting import Changes

if TYPE_CHECKING:
    from ._client import Client
    from ._jobs import Run

RELEASED = "it was released"
CLOSED = "its client was closed"
LOST_THERE = "the peer has lost it"


class Asked(NamedTuple):
    """Who has asked a holder to give way, and why."""

    by: str
    reason: str


@dataclass(eq=False)
class Leg:
    """The time that a hold spends in one session, from its grant or a move to the next move."""

    session: Session
    move: int = 0
    share: Message | None = None  # Resume has asked for it.
    pending: bool = False  # Resume has not been answered.
    ended: str | None = None  # It says why the peer no longer renews the hold.
    until: float = math.inf  # The latest lease from the peer ends then.

    def is_granted(self) -> bool:
        """Report whether the peer has the hold, as far as the program knows."""
        return not self.pending and self.ended is None


class Tenure:
    """The state behind a Hold. Other threads may read it; only the package's thread changes it."""

    def __init__(self, client: Client, session: Session, request: Message, granted: Message):
        self.client, self.request = client, request
        self.changes = Changes()  # They include the retirement of its session.
        self.lock: str = granted["lock"]
        self.token = int(granted["token"])
        self.lowest = int(granted.get("lowest", self.token))
        self.lease = Lease(end_of(granted), session.term)
        self.leg = Leg(session)
        self.memo = Memo(self)
        self.asked: Asked | None = None
        self.run: Run | None = None
        self.has_left = False  # The program has called release.
        self.released = False  # The lock is being given back, for whatever reason.
        self.owner: object = None  # It keeps the program's client from being collected.

        self.lasts = False  # It is old enough for a ticket.
        self.ticket = ""
        self.refused = not session.moves  # Its peer has refused a ticket so far.
        self.kept: Message | None = None  # Downgrade has asked for this share.
        self.overdue = math.inf  # It looks for another peer unless it is renewed by then.
        self.obstacle: str | None = None  # It says why the lease is not being renewed.

        self._due = now() + self.lease.left() / 3
        self._tasks: list[asyncio.Task[None]] = []

    def start(self) -> None:
        """Let the session renew the hold, and look after it until it is given back."""
        self.leg.session.add(self)
        self._tasks = [spawn(self._expire()), spawn(_moving.roam(self))]

    def has_ended(self) -> bool:
        """Report whether the program can no longer rely on the hold."""
        return not self.lease.left()

    def error(self, cause: str | None = None) -> Lost:
        """Return the exception for a hold that has ended."""
        cause, obstacle = cause or self.lease.cause(), self.obstacle
        if cause == EXPIRED and obstacle:
            cause = f"{cause}: {obstacle}"
        error = Lost(f"lock {self.lock!r} is lost: {cause}")
        error.lock, error.token = self.lock, self.token
        return error

    def due(self) -> float:
        """Return when the hold needs a keep-alive."""
        return self._due if self.leg.is_granted() and not self.has_ended() else math.inf

    def accept(self, leg: Leg, granted: Message) -> None:
        """Take a lease, unless the hold has left the leg that it comes from."""
        if leg is not self.leg:
            return
        # Two reports of the same lease differ by the delays of their calls.
        # After the TTL was lowered, a renewal may end before the lease that the hold has.
        if end_of(granted) - min(self.lease.deadline, leg.until) > leg.session.term / 100:
            self.expect_renewal()
        leg.until = end_of(granted)
        self.lease.set_term(leg.session.term)
        if leg.is_granted():
            self.obstacle = None
        self.lease.extend(end_of(granted))
        self._due = now() + self.lease.left() / 3
        self._note_asked(granted)
        self.changes.announce()

    def expect_renewal(self) -> None:
        """Set the time by which the next lease must have come. Peers renew six times in a term."""
        term, grace = self.leg.session.term, self.leg.session.grace
        self.overdue = now() + term / 6 + max(term / 16, _moving.SHORT_HOLD) + grace

    def lose(self, ended: Message | None) -> None:
        """Take note that the peer lists no lease. A hold that it has ended is never resumed."""
        if ended is None:
            self.strand(self.leg, LOST_THERE)
            return
        self._note_asked(ended)
        if ended.get("letGo"):
            self.strand(self.leg, ended.get("reason", LOST_THERE))
        else:
            self.end(ended.get("reason", LOST_THERE))

    def _note_asked(self, news: Message) -> None:
        if "askedBy" in news or "askedReason" in news:
            self.asked = Asked(news.get("askedBy", ""), news.get("askedReason", ""))

    def strand(self, leg: Leg, why: str) -> None:
        """End a leg. The hold ends with it, unless it can move."""
        if leg is not self.leg or leg.ended:
            return
        leg.ended = self.obstacle = why
        if self.refused or not self.lasts:
            self.end(why)
        self.changes.announce()

    def end(self, cause: str) -> None:
        """End the hold. The lock stays taken until the release or the end of the lease."""
        if not self.has_ended():
            self.lease.end(cause)
        self.changes.announce()

    async def _expire(self) -> None:
        """Give back a hold that has ended, once the program has had the time to stop."""
        # Timers run slow while the clock is steered, and stand still while the machine sleeps.
        while left := self.lease.left():
            await self.changes.until(self.has_ended, min(0.9 * left, 1.0))
        self.changes.announce()
        while (left := self.lease.deadline - now()) > 0:
            await asyncio.sleep(min(left, 1.0))
        self.release()

    def release(self, cause: str = RELEASED) -> asyncio.Future[bool]:
        """End the hold now, and free the lock. The result says whether the peer had lost it."""
        if self.released:
            return urgently(asyncio.sleep(0, False))
        lost, self.released = self.has_ended(), True
        self.end(cause)
        for task in self._tasks:
            task.cancel()
        return urgently(self._give_back(lost, closing=cause == CLOSED))

    async def _give_back(self, lost: bool, closing: bool) -> bool:
        # Nobody else enters before the lease ends, so there is no reason to wait for longer.
        timeout = self.lease.deadline - now()
        if closing:
            timeout = min(timeout, self.leg.session.term / 2)
        answer = None
        try:
            answer = await _moving.give_back(self, lost, TELL_TIME if lost else timeout)
            return bool(answer and answer.get("lost"))
        finally:
            session = self.leg.session
            if answer is None and self.leg.move:
                session.tell("Release", lock=self.lock, token=str(self.token), lost=lost)
            elif answer is None or not session.moves:
                # An older peer would take a late copy of Acquire for a new request.
                session.tell("Cancel", requestId=self.request["requestId"], lost=lost)
            session.remove(self)
            self.owner = None
