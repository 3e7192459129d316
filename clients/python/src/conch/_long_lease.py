"""A long lease: the reservation of a random owner, which is renewed in a loop."""

from __future__ import annotations

import asyncio
import contextlib
import math
from collections.abc import Awaitable, Callable
from typing import TypeVar

from ._acquiring import allow_reservations
from ._client import Client
from ._clock import backoff, now
from ._errors import ConchError, NotReserved, refusal
from ._grant import TO_BEGIN, TO_VISIT, Held
from ._jobs import Run
from ._lease import Lease, end_after
from ._link import Message
from ._loop import spawn, urgently
from ._memo import BaseMemo, Memo
from ._owner import BEGIN, RENEW, Owner, call_time, new_name
from ._session import CLOSE_TIME
from ._tenure import CLOSED, RELEASED, Tenure
from ._waiting import within

T = TypeVar("T")

_MAX_RENEW_AFTER = 10.0
_RELEASE_TIME = 15.0  # After a release has failed, the voters free the lock when the lease ends.
_NO_CONTACT = "no contact with a majority of the voters"


async def take(
    client: Client, want: Message, length: float, run: Run | None, end: float
) -> LongLease:
    """Wait for a lock, and hold it with a long lease. A skipped run reserves nothing (L13)."""
    await allow_reservations(client, want["lock"], length, end)
    owner = Owner(client, want["lock"], new_name(), want["label"])

    async def begin(visit: Tenure) -> LongLease:
        if run:
            await run.begin(visit.memo, visit.token, end)
        client.leases[owner.key] = None  # Even a write that fails may be stored.
        return LongLease(owner, visit, length, await owner.write(visit, BEGIN, length, end))

    try:
        while True:
            hold = await owner.visit(TO_BEGIN, end, begin)
            client.check_open()
            if hold.lease.left() > length / 2:  # Otherwise the process was paused meanwhile.
                client.leases[owner.key] = hold.end
                spawn(hold.keep())
                return hold
    except BaseException as error:
        if owner.key in client.leases:
            removal = urgently(_remove(owner, CLOSE_TIME))
            if isinstance(error, ConchError):
                await removal
        raise


async def _remove(owner: Owner, limit: float) -> bool:
    """Try to remove a reservation, and report whether it was gone before."""
    gone = False
    with contextlib.suppress(ConchError):
        gone = not await within(limit, owner.remove(math.inf, patient=True))
    if not owner.client.closing:  # Otherwise close_client tries again.
        owner.client.leases.pop(owner.key, None)
    return gone


def close_client(client: Client) -> asyncio.Future[None]:
    """Close a client, end its long leases now, and try to free their locks."""
    leases, client.leases = client.leases, {}
    for end_hold in filter(None, leases.values()):
        end_hold(CLOSED)
    closing = client.close()

    async def remove_all() -> None:
        last = client.successor()  # A client that is closing takes no visits.
        owners = [Owner(last, lock, name) for lock, name in leases]
        await asyncio.gather(*(_remove(owner, CLOSE_TIME) for owner in owners))
        await asyncio.gather(closing, last.close())

    return urgently(remove_all()) if leases else closing


class LongLease(Held):
    """The state behind a Hold with a long lease. No session carries it."""

    def __init__(self, owner: Owner, first: Tenure, length: float, sent: float):
        super().__init__(first.lock, first.token, Lease(end_after(sent, length), length))
        self.memo = _VisitedMemo(self)
        self.run: Run | None = None
        self.obstacle = _NO_CONTACT
        self._reserver, self._length = owner, length
        self._released = False

    async def keep(self) -> None:
        """Renew the lease until it ends, and forget the hold at its release or its deadline."""
        renewals = spawn(self._renew_often())
        # Timers run slow while the clock is steered, and stand still while the machine sleeps.
        while left := self.lease.left():
            await self.changes.until(self.has_ended, min(0.9 * left, 1))
        renewals.cancel()
        self.changes.announce()

        def is_given_back() -> bool:
            return self._released or self._reserver.client.closing

        if not await self.changes.until(is_given_back, self.lease.deadline - now()):
            self._reserver.client.leases.pop(self._reserver.key, None)
        self.owner = None

    async def _renew_often(self) -> None:
        after = min(self._length / 10, _MAX_RENEW_AFTER)
        pause, retries = after, backoff(2.0)
        while not await self.changes.until(self.has_ended, pause):
            try:
                await self.visit(math.inf, self._renew)
            except ConchError as error:
                if not self.has_ended():
                    self.obstacle, pause = str(error), next(retries)
            else:
                self.obstacle, pause, retries = _NO_CONTACT, after, backoff(2.0)

    async def _renew(self, visit: Tenure) -> None:
        sent = await self._reserver.write(visit, RENEW, self._length, math.inf)
        self.lease.extend(end_after(sent, self._length))

    async def visit(self, end: float, work: Callable[[Tenure], Awaitable[T]]) -> T:
        """Do work in a visit. Wait until the time is over, or the lease ends (L12)."""
        pauses, final = backoff(2.0), None

        async def attempt(visit: Tenure) -> T:
            nonlocal final
            try:
                return await work(visit)
            except ConchError as error:
                final = error
                raise

        while True:
            try:
                visiting = self._reserver.visit(TO_VISIT, end, attempt)
                return await self.changes.unless(self.has_ended, visiting)
            except ConchError as error:
                if isinstance(error, NotReserved) and not self.has_ended():
                    self._loss = NotReserved
                    self.end(str(error))
                if self.has_ended():
                    raise self.error() from None
                if error is final or now() >= end:
                    raise
                self.obstacle = str(error)  # A peer has refused the visit, which may pass.
            await self.changes.until(self.has_ended, min(next(pauses), end - now()))

    def end(self, cause: str) -> None:
        """Stop relying on the lock. It stays taken until the release or the end of the lease."""
        if not self.has_ended():
            self.lease.end(cause)
        self.changes.announce()

    def release(self) -> asyncio.Future[bool]:
        """End the hold, and only then free the lock (L7). Report whether it was gone before."""
        self._released = True
        self.end(RELEASED)
        return urgently(self._give_back())

    async def _give_back(self) -> bool:
        gone = await _remove(self._reserver, _RELEASE_TIME)
        if gone and self.lease.cause() == RELEASED:
            self._loss = NotReserved
        return gone


class _VisitedMemo(BaseMemo):
    """Makes each call about a long lease in a visit of its own."""

    outlasts = True

    def __init__(self, hold: LongLease):
        self.lock, self._hold = hold.lock, hold

    async def _visit(
        self, wait: float, call: Callable[[Memo, float], Awaitable[Message]]
    ) -> Message:
        end = now() + wait
        return await self._hold.visit(end, lambda visit: call(visit.memo, call_time(end)))

    async def recall(self, wait: float) -> Message:
        return await self._visit(wait, Memo.recall)

    async def change(self, method: str, wait: float, fields: Callable[[], Message]) -> Message:
        return await self._visit(wait, lambda memo, left: memo.change(method, left, fields))

    async def call(self, method: str, wait: float, fields: Message) -> Message:
        return await self._visit(wait, lambda memo, left: memo.call(method, left, fields))

    async def downgrade(self, share: Message) -> None:
        text = f"lock {self.lock!r}: a hold with a long lease cannot share its lock"
        raise refusal("unimplemented", text, "SHARING_UNSUPPORTED")
