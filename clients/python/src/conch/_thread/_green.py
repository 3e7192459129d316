"""Keeps the package's thread a real one in a program that gevent or eventlet has patched.

As a greenlet, its event loop would seem to run in all other greenlets, and one that never yields
would stop the renewal of leases. So the thread uses the unpatched standard library, and only its
callers wait as greenlets. Nothing is decided at import, because servers patch after they fork.
"""

from __future__ import annotations

import contextlib
import functools
import importlib
import os
import selectors
import socket
import sys
import threading
import weakref
from collections.abc import Callable, Iterator
from typing import Any, TypeVar

from .._errors import Forked

# The first call would import these, partly through the standard library. Another thread could then
# find one half imported, and a forked child could wait forever for the end of its import.
for _module in "queue", "pwd", "encodings.idna", "encodings.utf_8_sig", "encodings.utf_16":
    with contextlib.suppress(ImportError):  # Windows has no pwd.
        importlib.import_module(_module)

T = TypeVar("T")

_MIN_POLL, _MAX_POLL = 0.001, 0.05  # seconds between the looks of a candidate under eventlet

# It begins work on another thread, which later passes the result to the given function, once.
Begin = Callable[[Callable[[T], None]], None]


def _gevent() -> Any:
    """Return gevent if it has patched the standard library, and otherwise None."""
    monkey = sys.modules.get("gevent.monkey")
    return sys.modules["gevent"] if getattr(monkey, "saved", None) else None


def _eventlet() -> Any:
    """Return eventlet if it has patched the standard library, and otherwise None."""
    patcher = sys.modules.get("eventlet.patcher")
    return sys.modules["eventlet"] if getattr(patcher, "already_patched", None) else None


def is_patched() -> bool:
    """Report whether gevent or eventlet has patched any part of the standard library."""
    return bool(_gevent() or _eventlet())


def _has_green_threads() -> bool:
    """Report whether the patches include threads. If not, the program may never yield."""
    if gevent := _gevent():
        return bool(gevent.monkey.is_module_patched("threading"))
    eventlet = _eventlet()
    return bool(eventlet and eventlet.patcher.is_monkey_patched("thread"))


def original(module: str, name: str) -> Any:
    """Return an unpatched function or class of the standard library."""
    if gevent := _gevent():
        return gevent.monkey.get_original(module, name)
    if eventlet := _eventlet():
        return getattr(eventlet.patcher.original(module), name)
    return getattr(sys.modules.get(module) or importlib.import_module(module), name)


# These are written in C, so no patch can change them, whether it comes before or after the import.
thread_id: Callable[[], int] = original("_thread", "get_ident")
_SimpleQueue = original("queue", "SimpleQueue")


def start_thread(work: Callable[[], object], name: str) -> None:
    """Start a daemon thread of the operating system. No other greenlet runs during the call."""
    if is_patched():
        original("_thread", "start_new_thread")(work, ())
    else:
        threading.Thread(target=work, name=name, daemon=True).start()


# Greenlets survive a fork, but the thread that they wait for does not. In a child, the waits of
# these greenlets raise Forked. Others are left waiting: their cleanup could undo what the parent
# needs, such as a subprocess.
_candidates: weakref.WeakSet[Any] = weakref.WeakSet()
_wakers: set[Callable[[], object]] = set()  # Each ends the wait of a candidate under gevent.


def start_candidate(work: Callable[[], object], name: str) -> threading.Thread | None:
    """Start a daemon thread for the program's own code, and return that thread.

    If threads are patched, start a greenlet instead, and return None.
    """
    green = _gevent() or _eventlet()
    if green and _has_green_threads():  # A patched Thread prints a KeyError in a forked child.
        _candidates.add(green.spawn(work))
        return None

    thread = threading.Thread(target=work, name=name, daemon=True)
    thread.start()
    return thread


@contextlib.contextmanager
def as_candidate() -> Iterator[None]:
    """Make a fork end the caller's waits in the block, as it ends those of a candidate."""
    greenlet = current()
    joins = is_patched() and greenlet not in _candidates
    try:
        if joins:
            _candidates.add(greenlet)
        yield
    finally:
        if joins:
            _candidates.discard(greenlet)


def current() -> object:
    """Return what identifies the present greenlet or, in an unpatched program, the thread."""
    green = _gevent() or _eventlet()
    return green.getcurrent() if green else threading.get_ident()


def spawn_if_patched(work: Callable[[], object]) -> None:
    """If threads are greenlets, call work in a new one as soon as the caller yields."""
    green = _gevent() or _eventlet()
    if green:
        green.spawn(work)


def _wake_candidates() -> None:
    while _wakers:
        _wakers.pop()()


if sys.platform != "win32":
    os.register_at_fork(after_in_child=_wake_candidates)


def shares_locks() -> bool:
    """Report whether a thread from start_thread may use the program's locks, as logging does."""
    return not _eventlet()


def new_selector() -> selectors.BaseSelector:
    """Return a selector that, unlike epoll and kqueue, shares no state with a forked child."""
    if sys.platform == "win32" or not is_patched():
        return getattr(selectors, "PollSelector", selectors.SelectSelector)()

    # gevent changes the standard class in place, and eventlet deletes it.
    class PollSelector(selectors._PollLikeSelector):
        _selector_cls = original("select", "poll")
        _EVENT_READ = original("select", "POLLIN")
        _EVENT_WRITE = original("select", "POLLOUT")

    return PollSelector()


def is_in_hub() -> bool:
    """Report whether the caller cannot yield. Signal handlers and finalizers can run in the hub."""
    if gevent := _gevent():
        return gevent.getcurrent() is gevent.get_hub()
    eventlet = _eventlet()
    return bool(eventlet) and eventlet.getcurrent() is eventlet.hubs.get_hub().greenlet


def wait_for(begin: Begin[T]) -> T:
    """Wait for a result from another thread. A greenlet lets the others run meanwhile."""
    if is_patched() and not is_in_hub():
        gevent = _gevent()
        return _wait_in_gevent(gevent, begin) if gevent else _wait_in_eventlet(_eventlet(), begin)
    # Unlike Event and Future, this queue has no mutex that an interrupt could leave locked.
    results = _SimpleQueue()
    begin(results.put)
    result: T = results.get()
    return result


def _wait_in_gevent(gevent: Any, begin: Begin[T]) -> T:
    results: list[T] = []
    waiter, watcher = gevent.hub.Waiter(), gevent.get_hub().loop.async_()

    def deliver(result: T) -> None:
        results.append(result)
        watcher.send()

    def wake() -> None:
        watcher.close()  # The caller must not close it: it may leave before the result is sent.
        waiter.switch(None)

    watcher.start(wake)
    pid, is_candidate = os.getpid(), gevent.getcurrent() in _candidates
    waker = functools.partial(waiter.hub.loop.run_callback, waiter.switch, None)
    if is_candidate:
        _wakers.add(waker)
    try:
        begin(deliver)
        waiter.get()
    finally:
        _wakers.discard(waker)

    if is_candidate and pid != os.getpid():
        raise Forked()
    return results.pop()


def _poll_in_eventlet(eventlet: Any, begin: Begin[T]) -> T:
    """Wait as a candidate, without a descriptor.

    A child shares its parent's epoll. If it ended a wait for a descriptor, the parent would never
    wake from its own copy of that wait.
    """
    results: list[T] = []
    pid, pause = os.getpid(), _MIN_POLL
    begin(results.append)
    while not results:
        eventlet.sleep(pause)
        if pid != os.getpid():
            raise Forked()
        pause = min(2 * pause, _MAX_POLL)
    return results.pop()


def _wait_in_eventlet(eventlet: Any, begin: Begin[T]) -> T:
    if eventlet.getcurrent() in _candidates:
        return _poll_in_eventlet(eventlet, begin)
    results: list[T] = []

    def deliver(result: T) -> None:
        results.append(result)
        with writer, contextlib.suppress(OSError):  # The caller may have left.
            writer.shutdown(socket.SHUT_WR)

    try:  # Another thread can wake eventlet's hub only through a file descriptor.
        reader, writer = original("socket", "socketpair")()
    except OSError:
        begin(results.append)
    else:
        with reader:
            eventlet.hubs.notify_opened(reader.fileno())
            begin(deliver)
            eventlet.hubs.trampoline(reader, read=True)
    while not results:  # A process without free descriptors must still release its locks.
        eventlet.sleep(0.01)
    return results.pop()
