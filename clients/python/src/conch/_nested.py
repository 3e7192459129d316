"""Keeps a program from asking for a lock that a job around it holds.

The error is never Taken. A program takes that for a run on another machine and ends without an
error, so the job around it would record a success.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import re
import threading
import unicodedata
from collections.abc import AsyncIterator

from ._calls import ask
from ._client import OPEN_TIME, Client
from ._errors import ConchError, NotAcquired
from ._link import Message


def caller() -> object:
    """Return what identifies the present task or, outside a task, the present thread."""
    try:
        task = asyncio.current_task()
    except RuntimeError:
        task = None
    return os.getpid(), threading.get_ident(), task


@contextlib.asynccontextmanager
async def outside_job(client: Client, lock: str, tries: bool, is_job: bool) -> AsyncIterator[None]:
    """Surround a request, which fails if the job that has started this program holds the lock.

    A process that has left the job, such as its successor, may wait for the lock.
    """
    holds: list[str] = []
    inside: bool | None = False
    for line in os.environ.get("CONCH_HELD_BY_JOB", "").split("\n"):
        pid, _, hold = line.partition(" ")
        if hold.partition(" ")[2] == normal(lock):
            inside = _descends_from(pid)
            holds = [hold] if inside is not False or tries else []
    if is_job and (rerun := os.environ.get("CONCH_RERUN")):  # Earlier releases set only this.
        holds.append(rerun)
    holder = await _holder(client, lock) if holds else {}
    if holder and f"{holder.get('token')} {holder['lock']}" in holds:
        raise _error(lock)
    try:
        yield
    except NotAcquired:
        if inside and (not holder or holder.get("silent")):  # The view may have missed the job.
            raise _error(lock) from None
        raise


def normal(lock: str) -> str:
    """Return the name of a lock as the peers spell it. It follows lockname.Normal in Go."""
    name = re.sub("[\u180b-\u180d\u180f\ufe00-\ufe0f\U000e0100-\U000e01ef]", "", str(lock))
    name = re.sub("[\u2010\u2011]", "-", re.sub(r"\s", " ", name))
    return unicodedata.normalize("NFC", name.strip())


def held_around(lock: str) -> ConchError:
    """Return the error for a request within the with block of a job that has the lock."""
    return ConchError(f"lock {lock!r}: the job around this call holds it already")


def _error(lock: str) -> ConchError:
    return ConchError(
        f"lock {lock!r}: it is held by the job that has started this program: the program takes"
        " the lock itself, so start the program directly, or give the job a lock with another name"
    )


async def _holder(client: Client, lock: str) -> Message:
    """Return the holder and its lock, or {}. The environment may be about another hold."""
    with contextlib.suppress(ConchError):
        answer = await ask(client, "Views/Get", OPEN_TIME, lock=lock)
        for seen in answer.get("view", {}).get("locks", []):
            if "holder" in seen:
                return {**seen["holder"], "lock": seen["name"]}
    return {}


def _descends_from(ancestor: str) -> bool | None:
    """Report whether a process is an ancestor of this one, or None if the system does not say."""
    pid = str(os.getppid())
    while pid not in (ancestor, "0", "1"):
        try:
            with open(f"/proc/{pid}/stat", "rb") as stat:  # PID (NAME) STATE PARENT ...
                pid = stat.read().rpartition(b")")[2].split()[1].decode()
        except (OSError, IndexError):
            return None
    return pid == ancestor
