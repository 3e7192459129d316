"""Lets a hold outlive its peer: the program's side of rules 41 to 48 of relay.

The hold accepts a lease only while the one before still runs. Once it has begun a move, it takes
nothing from an earlier leg and sends nothing to it.
"""

from __future__ import annotations

import asyncio
import contextlib
from dataclasses import replace
from typing import TYPE_CHECKING

from ._clock import backoff, now, now_ns
from ._errors import ConchError, Denied, NoPeer, OtherCluster, is_temporary
from ._link import Message
from ._loop import spawn
from ._session import TELL_TIME, Session
from ._waiting import Interrupted, within

if TYPE_CHECKING:
    from ._tenure import Leg, Tenure

SHORT_HOLD = 0.05  # Most holds are shorter than this, and do not pay for a ticket.
_RELEASE_ATTEMPTS = 3  # They get past a broken connection without waiting for a dead peer.


async def roam(hold: Tenure) -> None:
    """Get a ticket once the hold has lasted, and move it whenever its peer fails it."""
    first, settings = hold.leg.session, hold.client.settings
    if not settings.eager:
        await hold.changes.until(lambda: first.retired, SHORT_HOLD)
    hold.lasts = True
    hold.client.changes.announce()
    if not first.moves:
        return
    # A ticket could keep others waiting for longer than the TTL that the program has chosen.
    if settings.ttl is not None and settings.ttl < first.peers_ttl and not settings.eager:
        await hold.changes.until(lambda: first.retired or hold.leg.ended)
    with contextlib.suppress(Interrupted):
        await hold.changes.unless(hold.has_ended, _travel(hold))


async def _travel(hold: Tenure) -> None:
    await hold.memo.prefetch()
    while not await _ask_for_ticket(hold):
        await asyncio.sleep(hold.leg.session.term / 4)  # An old voter may be upgraded meanwhile.
    settling: asyncio.Task[None] | None = None
    try:
        while True:
            session = await _destination(hold)
            if hold.has_ended():
                return
            if session and not session.retired:
                if settling:
                    settling.cancel()
                settling = spawn(_settle(hold, _begin_leg(hold, session)))
    finally:
        if settling:
            settling.cancel()


async def _ask_for_ticket(hold: Tenure) -> bool:
    """Ask until the peer issues or refuses the ticket, and report whether it has issued it."""
    leg, session = hold.leg, hold.leg.session
    pauses = backoff(session.pause)
    while True:
        try:
            fields = {"lock": hold.lock, "token": str(hold.token), "askedNs": now_ns()}
            answer = await session.call("Ticket", 2 * session.patience, **fields)
        except ConchError as error:
            if is_temporary(error) and not session.ended and error.name != "LET_GO":
                await asyncio.sleep(next(pauses))
                continue
            hold.refused = True
            if leg.ended:
                hold.end(leg.ended)
        else:
            hold.ticket, hold.refused = answer["ticket"], False
            hold.accept(leg, answer["lease"])
            hold.expect_renewal()
        hold.changes.announce()
        return not hold.refused


async def _destination(hold: Tenure) -> Session | None:
    """Wait until the hold has to move, and return where to. Return None if things change first.

    The old peer keeps its chance until another one has answered.
    """
    leg, overdue = hold.leg, hold.overdue
    if leg.ended:
        return await _find(hold, None)  # A peer that has let the hold go can resume it, too.

    def changed() -> bool:
        return leg.ended is not None or hold.overdue != overdue

    await hold.changes.until(lambda: changed() or leg.session.retired, overdue - now())
    if not changed():
        with contextlib.suppress(Interrupted):
            return await hold.changes.unless(changed, _find(hold, leg.session))
    return None


async def _find(hold: Tenure, avoid: Session | None) -> Session:
    pauses = backoff(hold.leg.session.pause)
    while True:
        try:
            session = await hold.client.session(other_than=avoid)
            if session.moves:
                return session
            avoid = session
        except (Denied, OtherCluster) as error:
            hold.obstacle = f"it cannot move: {error}"
        except ConchError:
            pass
        await asyncio.sleep(next(pauses))


def _begin_leg(hold: Tenure, session: Session) -> Leg:
    old = hold.leg
    hold.leg = replace(
        old, session=session, move=old.move + 1, share=hold.kept, pending=True, ended=None
    )
    if old.session is not session or not old.pending:  # A peer that keeps refusing gets no more.
        hold.expect_renewal()
    session.add(hold)
    if old.session is not session:
        old.session.remove(hold)
    hold.changes.announce()
    return hold.leg


async def _resume(hold: Tenure, leg: Leg) -> Message:
    return await leg.session.call(
        "Resume",
        leg.session.peers_ttl / 2 + leg.session.patience,
        lock=hold.lock,
        ticket=hold.ticket,
        move=leg.move,
        share=leg.share,
        label=hold.request["label"],
        leads=hold.request["leads"],
        sequence=hold.memo.sequence,
        askedNs=now_ns(),
    )


async def _settle(hold: Tenure, leg: Leg) -> None:
    """Ask the peer of a new leg to carry the hold."""
    pauses = backoff(leg.session.pause)
    while leg.pending:
        try:
            answer = await _resume(hold, leg)
        except NoPeer:
            await asyncio.sleep(next(pauses))
        except ConchError as error:
            return await _refused(hold, leg, error)
        else:
            leg.pending = False
            hold.accept(leg, answer["lease"])
            hold.expect_renewal()
            hold.changes.announce()


async def _refused(hold: Tenure, leg: Leg, error: ConchError) -> None:
    if error.code == "failed_precondition":
        hold.end(str(error))
        return
    pause = leg.session.pause
    if not is_temporary(error) and error.code != "aborted":
        # Another peer may have room, or other rules. The hold gets the time to reach one.
        hold.overdue = min(hold.overdue, now() + pause)
        hold.changes.announce()
        pause += leg.session.term / 4
    await asyncio.sleep(pause)
    hold.strand(leg, f"it cannot move: {error}")


async def give_back(hold: Tenure, lost: bool, timeout: float) -> Message | None:
    """Free the lock of a hold that has ended. Return the answer to Release, or None."""
    # A lost hold is given back, too, because others wait for it. But it is never resumed.
    work = _release_anywhere(hold) if hold.ticket and not lost else _release_here(hold, lost)
    with contextlib.suppress(ConchError):
        return await within(max(timeout, TELL_TIME), work)
    return None


async def _release_here(hold: Tenure, lost: bool) -> Message | None:
    session = hold.leg.session
    fields = {"lock": hold.lock, "token": str(hold.token), "lost": lost}
    for _ in range(_RELEASE_ATTEMPTS):
        with contextlib.suppress(NoPeer):
            return await session.call("Release", session.patience, **fields)
    return None


async def _release_anywhere(hold: Tenure) -> Message | None:
    """If the peer is gone or no longer has the hold, resume it only to free the lock."""
    here = hold.leg.is_granted()
    for _ in range(_RELEASE_ATTEMPTS):
        session, answer = hold.leg.session, None
        if here:
            with contextlib.suppress(ConchError):
                releasing = _release_here(hold, lost=False)
                answer = await hold.changes.unless(lambda: _is_replaced(hold), releasing)
            if answer is not None and _has_freed(answer):
                return answer
        session = await hold.client.session(session if here and answer is None else None)
        try:
            resuming = _resume(hold, _begin_leg(hold, session))
            await hold.changes.unless(lambda: _is_replaced(hold), resuming)
            here = True
        except ConchError as error:
            if error.name == "REVOKED":
                return {"lost": True}
            if not is_temporary(error):
                raise
            here = isinstance(error, NoPeer)
    return None


def _has_freed(answer: Message) -> bool:
    """Report whether an answer to Release is final.

    "ended" alone is not: the peer may have missed the Resume, or have let the hold go and said so
    in an answer that was lost.
    """
    return bool(answer.get("lost")) or not (answer.get("letGo") or answer.get("ended"))


def _is_replaced(hold: Tenure) -> bool:
    return hold.leg.session.retired
