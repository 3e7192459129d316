"""Keeps a request from waiting for a hold around it. It follows package nesting in Go.

Inside a job, the error is never Taken. A program takes that for a run on another machine and ends
without an error, so the job around it would record a success.
"""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import enum
import math
import os
import re
import sys
import threading
import unicodedata
import weakref
from collections.abc import AsyncIterator, Iterator
from types import FrameType
from typing import NamedTuple

from ._calls import ask
from ._client import OPEN_TIME, Client
from ._clock import now
from ._errors import ConchError, NotAcquired
from ._grant import Grant, Held
from ._green import is_patched
from ._label import label_or_default
from ._link import Message
from ._loop import spawn

_MAX_BLOCKS = 64  # A caller's innermost with blocks are remembered.
_FIRST_LOOK, _NEXT_LOOK = 0.05, 1.0  # Most requests are granted before the first look.


class _Block(NamedTuple):
    hold: weakref.ref[Held]
    caller: object
    is_job: bool


_blocks: contextvars.ContextVar[tuple[_Block, ...]] = contextvars.ContextVar("blocks", default=())


def enter_block(hold: Held, is_job: bool) -> None:
    """Remember that the caller's with block has a hold."""
    hold.block = next((f for f in _stack() if f.f_globals.get("__package__") != __package__), None)
    outer = [b for b in _blocks.get() if (h := b.hold()) and h is not hold and not h.has_left]
    _blocks.set((*outer[1 - _MAX_BLOCKS :], _Block(weakref.ref(hold), _caller(), is_job)))


def _caller() -> object:
    """Return what identifies the present task or, outside a task, the present thread."""
    return os.getpid(), threading.get_ident(), id(_task())


def _task() -> object:
    try:
        return asyncio.current_task()
    except RuntimeError:
        return None


def _stack() -> Iterator[FrameType]:
    frame: FrameType | None = sys._getframe(1)
    while frame:
        yield frame
        frame = frame.f_back


class _Share(NamedTuple):
    take: int = 0
    of: float = 0

    def fits_beside(self, outer: list[_Share]) -> bool:
        taken = self.take + sum(s.take for s in outer)
        return all(self.take < self.of and s.take < s.of and taken <= s.of for s in outer)


def _asked(share: Message | None) -> _Share:
    return _Share(share["take"], share["of"] or math.inf) if share else _Share()


def _shown(holder_or_waiter: Message) -> _Share:
    take, _, of = holder_or_waiter.get("share", "").partition("/")
    return _Share(int(take), float(of or math.inf)) if take else _Share()


class Request:
    """A request and the holds around it. Make it in the thread or task of the caller."""

    def __init__(self, conch: object, want: Message, end: float, is_job: bool):
        self._lock, self._label, self._share = want["lock"], want["label"], _asked(want["share"])
        self._name = normal(self._lock)
        self._tries, self._endless, self._is_job = end <= now(), end == math.inf, is_job
        # A task or a greenlet usually has its time limit outside the call.
        self._may_have_limit = _task() is not None or is_patched()
        self.is_blocked = False  # It says that guard has cancelled the request.
        self._own: list[Held] = []
        self._job: Held | None = None
        for block in _blocks.get():
            hold = block.hold()
            if not hold or hold.owner is not conch or normal(hold.lock) != self._name:
                continue
            if hold.has_ended() or block.caller != _caller():
                continue
            # A pool may use the thread for other work while a generator's block is suspended.
            if block.is_job or not is_patched() and any(f is hold.block for f in _stack()):
                self._own.append(hold)
            if block.is_job:
                self._job = hold

    @contextlib.asynccontextmanager
    async def guard(self, client: Client) -> AsyncIterator[None]:
        """Surround the request, and make it fail if it would wait for itself."""
        kept = self._job.kept if isinstance(self._job, Grant) else None
        if self._job and (self._tries or not self._share.fits_beside([_asked(kept)])):
            raise self._itself()
        maybe_in_job = await self._check_job(client)
        around = _holds("CONCH_HELD_BY", self._name) if self._endless else []
        watch = None
        if around or self._own and (self._endless or self._job):
            watch = spawn(self._cancel_if_blocked(client, around, asyncio.current_task()))
        try:
            yield
        except NotAcquired:
            if maybe_in_job:
                raise _inside_job(self._lock) from None
            raise
        except asyncio.CancelledError:
            if self.is_blocked:
                raise self._itself() from None
            raise
        finally:
            if watch:
                watch.cancel()

    def _itself(self) -> ConchError:
        holder = "job" if self._job else "with block" if self._own else "conch lock"
        text = f"the {holder} around this call holds it already, so the call would wait for itself"
        return ConchError(f"lock {self._lock!r}: {text}")

    async def _check_job(self, client: Client) -> bool:
        """Fail if the job that has started this program holds the lock. Return True if it may.

        A process that has left the job may wait.
        """
        token, _, lock = os.environ.get("CONCH_RERUN", "").partition(" ")  # All that 0.5 sets.
        looks, maybe = self._is_job and lock == self._name, False
        if jobs := _holds("CONCH_HELD_BY_JOB", self._name):
            process, token = jobs[-1]
            looks = self._tries or _tie(process) >= _Tie.UNSURE
            maybe = looks and bool(_descends_from(process))
        seen = await self._look(client) if looks else {}
        holder = seen.get("holder", {})
        if holder.get("token") == token:
            raise _inside_job(self._lock)
        reserved = holder.get("reservation", {}).get("token") == holder.get("token")
        hides_step = reserved and seen.get("silent")  # A silent peer may run a step.
        return maybe and bool(not holder or holder.get("silent") or hides_step)

    async def _cancel_if_blocked(
        self, client: Client, around: list[tuple[str, str]], request: asyncio.Task[object] | None
    ) -> None:
        """Cancel a request that waits for a hold around it, or warn if the wait may yet end."""
        await asyncio.sleep(_FIRST_LOOK)
        awaited = {token for process, token in around if _tie(process) == _Tie.AWAITED}
        label = self._label or label_or_default(client.settings.label)
        while request and (awaited or self._own):
            seen = await self._look(client)
            tokens = awaited | {str(h.token) for h in self._own if not h.has_ended()}
            holders = seen.get("sharers") or [seen.get("holder", {})]
            outer = [_shown(h) for h in holders if h.get("token") in tokens]
            # The request cannot overtake those ahead of the first waiter that looks like it.
            # Outside a job it waits for them, because they may give up.
            queue = [(_shown(w), w.get("label")) for w in seen.get("waiters", [])]
            own = self._share, label
            ahead = queue[: queue.index(own)] if self._job and own in queue else []
            if not all(share.fits_beside(outer) for share, _ in [own, *ahead]):
                if self._may_have_limit and not self._job:
                    client.log.warn(str(self._itself()))
                else:
                    self.is_blocked = request.cancel()
                return
            await asyncio.sleep(_NEXT_LOOK)

    async def _look(self, client: Client) -> Message:
        """Return the view of the lock with the silent peers, or {}."""
        with contextlib.suppress(ConchError):
            answer = await ask(client, "Views/Get", OPEN_TIME, lock=self._lock)
            for seen in answer.get("view", {}).get("locks", []):
                return {**seen, "silent": answer["view"].get("silent")}
        return {}


def normal(lock: str) -> str:
    """Return the name of a lock as the peers spell it. It follows lockname.Normal in Go."""
    name = re.sub("[\u180b-\u180d\u180f\ufe00-\ufe0f\U000e0100-\U000e01ef]", "", str(lock))
    name = re.sub("[\u2010\u2011]", "-", re.sub(r"\s", " ", name))
    return unicodedata.normalize("NFC", name.strip())


def _inside_job(lock: str) -> ConchError:
    return ConchError(
        f"lock {lock!r}: it is held by the job that has started this program: the program takes"
        " the lock itself, so start the program directly, or give the job a lock with another name"
    )


def _holds(variable: str, lock: str) -> list[tuple[str, str]]:
    """Return the process and the token of each hold of a lock that a variable tells of."""
    lines = [line.split(" ", 2) for line in os.environ.get(variable, "").split("\n")]
    return [(fields[0], fields[1]) for fields in lines if fields[2:] == [lock]]


class _Tie(enum.IntEnum):
    """Says whether the hold of a conch lock lasts until this process has ended."""

    NONE = 0
    UNSURE = 1
    AWAITED = 2


def _tie(process: str) -> _Tie:
    scopes = os.environ.get("CONCH_HELD_FOR", "").split("\n")
    command_only, descends = f"{process} command" in scopes, _descends_from(process)
    own_session, is_command = False, str(os.getppid()) == process
    if sys.platform != "win32":
        is_command = is_command and os.getpgrp() == os.getpid()
        with contextlib.suppress(OSError, ValueError, OverflowError):
            own_session = os.getsid(0) != os.getsid(int(process))
    if descends is False or command_only and own_session:
        return _Tie.NONE
    awaited = is_command if command_only else descends and f"{process} all" in scopes
    return _Tie.AWAITED if awaited else _Tie.UNSURE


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
