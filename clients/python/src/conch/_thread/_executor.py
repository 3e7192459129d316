"""Gives back a hold that asyncio.to_thread has acquired for a task that no longer waits.

Cancelling a task does not stop its thread, and asyncio throws the thread's result away. The
garbage collector cannot tell such a hold from one that a program keeps for its whole life without
a reference, and releasing that would let a second holder in. So this module finds the future that
the task has awaited. There is no public way to it; if it is not found, the hold is kept.
"""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import inspect
import weakref
from collections.abc import Callable
from typing import Any

from .. import _stack

Job = concurrent.futures.Future[Any]

# The latest hold of each job, and how to release it. A job can take any number of locks.
_latest: weakref.WeakKeyDictionary[Job, tuple[weakref.ref[Any], Callable[[], None]]]
_latest = weakref.WeakKeyDictionary()


def release_if_unwanted(hold: object, release: Callable[[], None]) -> None:
    """Call release if this thread's job returns the hold to a future that is cancelled."""
    job = _current_job()
    if job is None:
        return
    if job not in _latest:
        job.add_done_callback(_follow_result)
    _latest[job] = (weakref.ref(hold), release)


def _current_job() -> Job | None:
    for frame in _stack.stack():
        if frame.f_globals.get("__name__") == "concurrent.futures.thread":
            job = getattr(frame.f_locals.get("self"), "future", None)
            if isinstance(job, concurrent.futures.Future):
                return job
    return None


def _follow_result(job: Job) -> None:
    hold, release = _latest.pop(job)
    awaited = _awaited_future(job)
    if awaited is None or job.exception() or hold() is None or job.result() is not hold():
        return

    def check(future: asyncio.Future[Any]) -> None:
        if future.cancelled():
            release()

    if awaited.done():
        check(awaited)
    else:
        with contextlib.suppress(RuntimeError):  # Its loop is closed.
            awaited.get_loop().call_soon_threadsafe(awaited.add_done_callback, check)


def _awaited_future(job: Job) -> asyncio.Future[Any] | None:
    """Return the future that asyncio.wrap_future has tied to a job."""
    for callback in getattr(job, "_done_callbacks", []):
        if getattr(callback, "__module__", None) == "asyncio.futures":
            for value in inspect.getclosurevars(callback).nonlocals.values():
                if asyncio.isfuture(value):
                    return value
    return None
