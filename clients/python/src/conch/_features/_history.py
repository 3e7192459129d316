"""What a lock remembers about the runs of its job."""

from __future__ import annotations

import datetime
from dataclasses import dataclass

from .._clock import parse_duration, parse_time
from .._wire._link import Message


@dataclass(frozen=True)
class Run:
    """A run of a job, or a gap: one or more scheduled times in a row that have no success.

    Attributes:
        result: "succeeded", "failed", "running", "unknown", or "no success" for a gap.
        key: What was to be done. A gap has the key of its first time.
        at: When the run or the gap began, or None if its client has not said so.
        took: How long the run took, or has taken so far. It is zero if the run has left no result.
        by: Who has run the job.
        program: What has run.
        exit_code: That of a failed command, or None.
        error: Why the run has failed, or "".
        count: How many runs in a row have failed, or how many scheduled times a gap has.
        last: The last scheduled time of a gap, or None.
        output: The last lines of the latest failure under conch lock --keep-output, or "".
    """

    result: str
    key: str
    at: datetime.datetime | None
    took: datetime.timedelta
    by: str
    program: str
    exit_code: int | None
    error: str
    count: int
    last: datetime.datetime | None
    output: str = ""


@dataclass(frozen=True)
class Reserved:
    """Describes the long lease or the detached lock that keeps a lock taken.

    Attributes:
        token: The token by which an operator can end the reservation.
        label: Who has reserved the lock.
        since: When the reservation began.
        renewed: When its owner has last renewed it.
        until: When the voters free the lock, unless the reservation is renewed.
        ended: Why the reservation can no longer be renewed, or "".
    """

    token: int
    label: str
    since: datetime.datetime
    renewed: datetime.datetime
    until: datetime.datetime
    ended: str


def entry_of(entry: Message) -> Run:
    """Decode an entry of a history."""
    run = entry.get("run", {})
    return Run(
        result=entry["result"],
        key=run.get("key", ""),
        at=parse_time(run["at"]) if "at" in run else None,
        took=datetime.timedelta(seconds=parse_duration(run.get("took", "0s"))),
        by=run.get("by", ""),
        program=run.get("program", ""),
        exit_code=entry.get("exitCode"),
        error=entry.get("error", ""),
        count=entry.get("count", 0),
        last=parse_time(entry["last"]) if "last" in entry else None,
        output=entry.get("output", ""),
    )


def success_of(job: Message) -> Run | None:
    """Return the latest successful run of a job."""
    return entry_of({"result": "succeeded", "run": job["success"]}) if "success" in job else None


def failure_of(job: Message) -> Run | None:
    """Return the latest failed run of a job."""
    if not (failure := job.get("failure")):
        return None
    return entry_of({**failure, "result": "failed", "count": failure.get("failures", 0)})


def reservation_of(job: Message) -> Reserved | None:
    """Return the reservation of a job's lock."""
    if not (found := job.get("reservation")):
        return None
    return Reserved(
        token=int(found["token"]),
        label=found.get("label", ""),
        since=parse_time(found["since"]),
        renewed=parse_time(found["renewed"]),
        until=parse_time(found["until"]),
        ended=found.get("ended", ""),
    )
