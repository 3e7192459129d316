"""Reads the pause and the limit of a job through a peer of an earlier release.

Such a peer keeps both, but does not enforce them. It leaves them out of JSON, and passes them on in
protobuf. The numbers here are those of the fields in locks.proto and memo.proto.
"""

from __future__ import annotations

import time
from typing import NamedTuple

from .._wire._link import Message
from .._wire._protobuf import Fields, encode
from ._grant import Leg
from ._memo import Memo

_LAST_SECOND = 253402300799  # of the year 9999, with which timestamps end


class Restrictions(NamedTuple):
    """What may keep a job from running."""

    paused: str  # as in the answer to Begin
    limited: bool  # The lock has recorded a limit, or counts of attempts.


async def recall(memo: Memo, token: int, wait: float) -> Restrictions:
    """Return the restrictions of the job whose lock is held with the token."""

    async def attempt(leg: Leg, left: float) -> Message:
        session = leg.session
        seconds, nanos = divmod(int(max(left, 0) * 1e9), 10**9)
        duration = encode({1: seconds, 2: nanos})
        request = encode({1: session.id.encode(), 2: memo.lock.encode(), 3: token, 4: duration})
        return await session.link.call_protobuf("Locks/Recall", session.term, request, _read)

    return Restrictions(**await memo.follow(attempt, wait))


def _read(answer: bytes) -> Message:
    fields = Fields(answer)
    memo, clock = fields.message(1) or Fields(b""), fields.message(12)
    now = _time(clock) if clock else time.time()  # The voters' clock counts, if there is another.
    return {"paused": _describe(memo.message(9), now), "limited": bool(memo.message(11))}


def _describe(pause: Fields | None, now: float) -> str:
    """Describe a pause as a current peer does. Return "" if none is in force."""
    if not pause or (until := pause.message(4)) and _time(until) <= now:
        return ""
    text = f"by {pause.text(1)} since {_format(pause.message(3) or Fields(b''))}"
    if until:
        text += f", until {_format(until)}"
    return f"{text}: {pause.text(2)}" if pause.text(2) else text


def _time(timestamp: Fields) -> float:
    return timestamp.number(1) + timestamp.number(2) / 1e9


def _format(timestamp: Fields) -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(min(timestamp.number(1), _LAST_SECOND)))
