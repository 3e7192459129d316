"""The calls that read or change a hold: its note, its runs and its share."""

from __future__ import annotations

import abc
import asyncio
import base64
import contextlib
from collections.abc import Callable, Coroutine
from typing import Any

from .._arguments import wrong_type
from .._clock import backoff, format_duration, now
from .._errors import (
    ConchError,
    NoConnection,
    NoConnectionInTime,
    NoPeer,
    NotAcquired,
    is_temporary,
)
from .._thread._waiting import Interrupted, within
from .._wire._link import Message
from ._grant import Grant, Leg

Attempt = Callable[[Leg, float], Coroutine[Any, Any, Message]]

_GRACE = 1.0  # After its time is over, a peer has this long to say for whom it has waited.
_WITHOUT_EFFECT = ("invalid_argument", "permission_denied", "unimplemented", "unknown")


class BaseMemo(abc.ABC):
    """The note and the runs of a lock, as its holder reaches them."""

    lock: str
    outlasts = False  # The hold has a long lease, so its calls can wait for the end of an outage.

    @abc.abstractmethod
    async def recall(self, wait: float) -> Message:
        """Return the note and the runs of the lock."""

    @abc.abstractmethod
    async def change(self, method: str, wait: float, fields: Callable[[], Message]) -> Message:
        """Make a call that changes the memo."""

    async def note(self, wait: float) -> bytes:
        """Return the note of the lock."""
        return base64.b64decode((await self.recall(wait)).get("note", ""))

    async def set_note(self, note: bytes, wait: float) -> None:
        """Replace the note of the lock."""
        try:
            text = base64.b64encode(note).decode()
        except TypeError:
            raise wrong_type("note", note, "bytes") from None
        await self.change("SetNote", wait, lambda: {"note": text})


class Memo(BaseMemo):
    """Makes the calls about one hold, and follows the hold when it moves."""

    def __init__(self, hold: Grant):
        self.lock = hold.lock
        self.sequence = 0  # It numbers the changes, so that a late one cannot undo a later one.
        self._hold = hold
        self._shared = hold.request["share"] is not None
        self._turn = asyncio.Lock()  # Only one change is under way.
        self._unconfirmed = False  # A change has failed, but may still take effect.
        self._kept: Message | None = None  # A sharer cannot read the memo after a move.
        self._fallback: Message | None = None  # It is the memo from before a downgrade.

    async def recall(self, wait: float) -> Message:
        """Return the note and the runs of the lock."""
        if self._kept is not None and not self._hold.has_ended():
            return self._kept
        shared = self._shared
        try:
            memo: Message = (await self.ask("Recall", wait)).get("memo", {})
        except ConchError as error:
            if error.name != "NOTE_UNCERTAIN" or self._fallback is None:
                raise
            memo, shared = self._fallback, True
        if shared and self._kept is None:
            self._kept = memo
        return memo if self._kept is None else self._kept

    async def prefetch(self) -> None:
        """Read the memo of a sharer ahead of a move."""
        if self._shared:
            await self._try_recall()

    async def _try_recall(self) -> Message | None:
        limit = self._hold.leg.session.term / 3  # The hold matters more than its note.
        with contextlib.suppress(ConchError):
            return await within(limit, self.recall(limit))
        return None

    async def change(self, method: str, wait: float, fields: Callable[[], Message]) -> Message:
        """Make a call that changes the memo."""

        def numbered() -> Message:
            return {**fields(), "sequence": self._next()}

        end = now() + wait
        async with self._turn:
            earlier, self._unconfirmed = self._unconfirmed, True
            answer = await self.ask(method, end - now(), numbered)
            self._unconfirmed = earlier
        return answer

    async def reserve(self, change: Message, wait: float) -> None:
        """Make the one change to the reservation that a visit may make."""
        await self.follow(lambda leg, _: self._send(leg, "Reserve", **change), wait)

    def _next(self) -> int:
        self.sequence += 1
        return self.sequence

    async def downgrade(self, share: Message) -> None:
        """Keep only a share of the lock. If the outcome stays unknown, the hold is lost."""
        hold = self._hold
        async with self._turn:
            if self._shared:
                raise ConchError(f"lock {hold.lock!r} is shared already")
            memo = await self._try_recall() if hold.roams else None
            hold.kept, before = share, self.sequence
            try:
                await self.follow(self._send_downgrade, hold.leg.session.ttl)
            except ConchError as error:
                once = self.sequence == before + 1 and hold.leg.share is None
                if once and error.code in _WITHOUT_EFFECT:
                    hold.kept = None
                    raise
                # A call may still arrive, and let others in beside a program that writes.
                if not hold.has_ended():  # A released hold may still have to move.
                    hold.end(f"the peer has not confirmed its downgrade: {error}")
                raise hold.error() from error
            self._shared, self._fallback = True, None if self._unconfirmed else memo
        if hold.roams:
            await self.prefetch()  # Somebody with the token may have written meanwhile.

    async def _send_downgrade(self, leg: Leg, left: float) -> Message:
        if leg.share is not None:
            return {}  # Resume has done it.
        return await self._send(leg, "Downgrade", share=self._hold.kept, sequence=self._next())

    async def ask(self, method: str, wait: float, fields: Callable[[], Message] = dict) -> Message:
        """Make a call that waits for the voters. The fields are made anew for each attempt."""

        async def attempt(leg: Leg, left: float) -> Message:
            return await self._send(leg, method, wait=format_duration(left), **fields())

        return await self.follow(attempt, wait)

    async def call(self, method: str, wait: float, fields: Message) -> Message:
        """Make a call once, in the present leg."""
        return await self._send(self._hold.leg, method, wait=format_duration(wait), **fields)

    async def _send(self, leg: Leg, method: str, **fields: object) -> Message:
        hold, session = self._hold, leg.session
        timeout = max(session.term, _GRACE)  # Then the call is repeated over a new connection.
        return await session.call(method, timeout, lock=hold.lock, token=str(hold.token), **fields)

    async def follow(self, attempt: Attempt, wait: float) -> Message:
        """Repeat a call until it is answered within one leg, the hold ends or the time is over."""
        hold, end, pauses = self._hold, now() + wait, backoff(1.0)
        while True:
            await hold.changes.until(lambda: hold.has_ended() or hold.leg.is_usable(), end - now())
            try:
                return await self._attempt(attempt, end)
            except ConchError as error:
                if hold.has_ended():
                    lost = hold.error()
                    lost.code = "failed_precondition"
                    raise lost from None
                if not is_temporary(error) and error.code != "aborted":
                    raise
                if now() >= end:
                    if isinstance(error, NoConnection):
                        raise NoConnectionInTime(f"lock {hold.lock!r}: {error}") from error
                    kind = NoPeer if isinstance(error, NoPeer) else NotAcquired
                    raise kind(f"lock {hold.lock!r}: {error}") from error
            await hold.changes.until(hold.has_ended, min(next(pauses), end - now()))

    async def _attempt(self, attempt: Attempt, end: float) -> Message:
        hold, leg = self._hold, self._hold.leg

        def is_over() -> bool:
            return hold.has_ended() or hold.leg is not leg or not leg.is_granted()

        try:
            answer = await hold.changes.unless(
                is_over, attempt(leg, end - now()), max(end - now(), 0) + _GRACE
            )
        except ConchError as error:
            if error.code == "failed_precondition" or error.name == "LET_GO":
                # The answer says whether the hold may move, or who has ended it.
                await leg.session.refresh()
            if error.name == "LOST" and not is_over():
                hold.end(str(error))
            if not is_over():
                raise
        if is_over():
            raise Interrupted("the hold has not reached another peer in time")
        return answer
