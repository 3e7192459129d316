"""Logs warnings for the package's thread, which must never wait for a handler."""

from __future__ import annotations

import asyncio
import logging
import sys

from ._green import shares_locks, start_thread
from ._loop import resolve, spawn, urgently


def warn(text: str) -> None:
    """Log a warning in the caller's thread, which must not be that of the package."""
    logging.getLogger("conch").warning("%s", text)


def exception(text: str) -> None:
    """Log an error with the exception that the caller is handling."""
    logging.getLogger("conch").exception("%s", text)


class Log:
    """Passes warnings to the logger "conch", one at a time and in order."""

    def __init__(self) -> None:
        self._latest: asyncio.Task[None] | None = None

    def warn(self, text: str) -> asyncio.Task[None]:
        """Queue a warning. The result is done when the handlers have returned."""
        self._latest = spawn(_deliver(text, self._latest))
        return self._latest

    def warn_before_exit(self, text: str) -> None:
        """Queue a warning that the exit of the process waits for."""
        urgently(asyncio.wait([self.warn(text)]))


async def _deliver(text: str, previous: asyncio.Task[None] | None) -> None:
    if previous:
        await asyncio.wait([previous])
    logged: asyncio.Future[None] = asyncio.get_running_loop().create_future()

    def log() -> None:
        try:
            if shares_locks():
                warn(text)
            else:
                sys.stderr.write(f"conch: {text}\n")
        finally:
            resolve(logged, None)

    try:
        start_thread(log, "conch-log")
    except RuntimeError:  # The interpreter is exiting, or has no room for a thread.
        log()
    await logged
