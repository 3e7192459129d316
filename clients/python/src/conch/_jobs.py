"""Jobs that run once for a key or a period. The peer makes the keys, so all languages agree."""

from __future__ import annotations

import contextlib
import datetime
import logging
import os
import re
import sys

from . import _arguments
from ._arguments import Duration
from ._clock import format_duration, now
from ._errors import ConchError, Done
from ._label import default_label
from ._link import Message
from ._memo import Memo

WAIT = 30.0  # By default, the voters have this long to confirm a note or a run.
_FAIL_WAIT = 2.0  # A program that has failed should not be held up for long.
# Others cannot get the lock while a run waits to begin, but a voter may have to reboot. A lock that
# is granted at the last moment still gets its answer.
_MIN_BEGIN_WAIT, _MAX_BEGIN_WAIT = 5.0, 60.0
_MAX_GRACE = 366 * 24 * 3600
_TIME_OF_DAY = re.compile(r"([01]?[0-9]|2[0-3]):([0-5][0-9])")


def run_of(
    once: str | datetime.date | None,
    every: str | Duration | None,
    at: str | datetime.time | Duration | None,
    zone: str | datetime.tzinfo | None,
    label: str,
    *,
    schedule: str | None = None,
    grace: float | datetime.timedelta | None = None,
) -> Run | None:
    """Return the run that the arguments of lock describe, or None if they describe none."""
    if every is None and at is not None:
        raise ValueError("at says when periods begin, but every is missing")
    if every is None and schedule is None and zone is not None:
        raise ValueError("zone sets the time zone of a job, but schedule or every is missing")
    if schedule is None and grace is not None:
        raise ValueError("grace says when a scheduled job is overdue, but schedule is missing")
    given = sum(argument is not None for argument in (once, every, schedule))
    if given > 1:
        raise ValueError("once, every and schedule contradict each other: use only one")
    if given == 0:
        return None
    if every is not None and not isinstance(every, str):
        every = f"{_arguments.seconds('every', every):.6f}s"
    run = {
        "key": None if once is None else _arguments.key(once),
        "by": _cut(label or default_label(), 80),
        "program": _cut(os.path.basename(sys.argv[0]) if sys.argv else "", 48),
        # A caller that waits into the next period must not repeat what was done in its own.
        "at": datetime.datetime.now(datetime.timezone.utc).isoformat(),
    }
    zone = _arguments.zone_name(zone)
    request: Message = {"run": run, "every": every, "offset": _offset(at), "zone": zone}
    if schedule is not None:  # An older peer refuses fields that it does not know.
        request |= _cron_fields(schedule, grace)
    return Run(request)


def _cron_fields(schedule: str, grace: float | datetime.timedelta | None) -> Message:
    if not isinstance(schedule, str) or not schedule.strip():
        raise ValueError(f'schedule={schedule!r}: write a cron expression, such as "0 3 * * 1-5"')
    if grace is None:
        return {"schedule": schedule}
    seconds = grace.total_seconds() if isinstance(grace, datetime.timedelta) else grace
    if not isinstance(seconds, (int, float)) or not 0 <= seconds <= _MAX_GRACE:
        raise ValueError(f"grace={grace!r}: give seconds or a timedelta, from 0 to 366 days")
    return {"schedule": schedule, "grace": f"{seconds:.6f}s"}


def _offset(at: str | datetime.time | Duration | None) -> str | None:
    if at is None:
        return None
    if isinstance(at, datetime.time):
        if at.tzinfo:
            raise ValueError(f"at={at!r}: give the time without tzinfo, and the time zone as zone")
        return format_duration(3600 * at.hour + 60 * at.minute + at.second)
    if not isinstance(at, str):
        return f"{_arguments.seconds('at', at):.6f}s"
    if not (match := _TIME_OF_DAY.fullmatch(at)):
        raise ValueError(f'at={at!r}: write a time of day, such as "03:00", or give a timedelta')
    return format_duration(3600 * int(match[1]) + 60 * int(match[2]))


def _cut(text: str, size: int) -> str:
    """Make one line of at most so many bytes."""
    line = "".join(c if c.isprintable() else " " for c in text)
    return line.encode()[:size].decode(errors="ignore").strip()


class Run:
    """The work for which a lock is acquired with once, every or schedule."""

    def __init__(self, request: Message):
        self.key = ""
        self._request = request
        self._warnings: list[str] = []
        self._completed = False

    async def begin(self, memo: Memo, end: float) -> None:
        """Record that the run has begun, or raise Done."""
        wait = min(max(end - now(), _MIN_BEGIN_WAIT), _MAX_BEGIN_WAIT)
        try:
            answer = await memo.change("Begin", wait, lambda: self._request)
        except ConchError as error:
            key = self._request["run"]["key"]
            if "schedule" in self._request and "unknown field" in str(error):
                error.args = (f"the peer is too old for schedule, so upgrade it: {error}",)
            if error.code != "unimplemented" or not key:
                raise
            # An older peer only lists the latest successful runs.
            answer = {"key": key, "done": await is_done(memo, key, wait) and key}
        self.key = answer["key"]
        self._warnings += [f"lock {memo.lock!r}: {text}" for text in answer.get("warnings", [])]
        if why := answer.get("done"):
            raise Done(f"lock {memo.lock!r}: done already: {why}")

    def log_warnings(self) -> None:
        """Log what the peer has warned of. A handler may block, so the caller's thread does it."""
        for warning in self._warnings:
            logging.getLogger("conch").warning("%s", warning)

    async def complete(self, memo: Memo, wait: float) -> None:
        """Record that the run has succeeded."""
        if self._completed:
            return
        try:
            await complete(memo, self.key, wait)
        except ConchError as error:
            error.args = (f"the run succeeded, but is not recorded and may run again: {error}",)
            raise
        self._completed = True

    async def finish(self, memo: Memo, failure: str | None) -> None:
        """Record the result of the run, unless it was completed before."""
        if failure is None:
            await self.complete(memo, WAIT)
        elif not self._completed:
            with contextlib.suppress(ConchError):  # The run then shows as interrupted.
                await memo.change("Fail", _FAIL_WAIT, lambda: {"error": _cut(failure, 160)})


def failure_of(error: BaseException | None) -> str | None:
    """Describe the exception that has ended a with block, if one has."""
    if error is None:
        return None
    with contextlib.suppress(Exception):  # The lock must be given back even if __str__ fails.
        return f"{type(error).__name__}: {error}".removesuffix(": ")
    return type(error).__name__


async def is_done(memo: Memo, key: str, wait: float) -> bool:
    """Report whether the lock lists a successful run with the key."""
    return any(run["key"] == key for run in (await memo.recall(wait)).get("runs", []))


async def complete(memo: Memo, key: str, wait: float) -> None:
    """Record a successful run with the key."""
    await memo.change("Complete", wait, lambda: {"run": {"key": key}})
