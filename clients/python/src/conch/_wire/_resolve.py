"""Looks up a host name in less time than a lease lasts, even if a name server does not answer.

The system's resolver asks one server after the other, and by default waits 5 s for each.
"""

from __future__ import annotations

import asyncio
import contextlib
import functools
import ipaddress
import os
import re
import socket
import struct
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

from .._clock import now
from .._thread._green import original, start_thread
from .._thread._loop import new_socket, resolve, spawn
from .._thread._waiting import Changes, Interrupted, within

_CONFIG, _PORT = Path("/etc/resolv.conf"), 53
_HEAD_START = 0.2  # The system's resolver works alone for this long.
_PATIENCE = 1.0  # The first name server gets this long before the answer of another one counts.
_ASK_AGAIN = 0.5  # The servers are asked this often while it hangs: the name may appear meanwhile.
_SLOW_ANSWER = 2.0  # One query at a time may wait this long for a name server.
_A, _AAAA = 1, 28
_RECORD = struct.Struct(">HHIH")  # A record's name is followed by its type, class, TTL and length.


@dataclass
class _Flight:
    """A lookup of the system's resolver. Its result is None if no name server has answered."""

    result: asyncio.Future[list[str] | None]
    overdue: float
    rival: list[str] = field(default_factory=list)  # The latest answer of a later name server.


class Resolver:
    """Looks up host names by the rules of internal/sys/resolve, whose comments give the reasons."""

    def __init__(self) -> None:
        self._flights: dict[str, _Flight] = {}
        self._overruled: set[str] = set()  # The system has last contradicted a later name server.

    async def look_up(self, host: str) -> list[str]:
        """Return the IP addresses of a host. Only the system's resolver can say it has none."""
        with contextlib.suppress(ValueError):
            return [str(ipaddress.ip_address(host))]
        try:
            flight = self._join(host)
        except RuntimeError:  # No thread can be started.
            return []
        await asyncio.wait([flight.result], timeout=_HEAD_START)
        if not flight.result.done() and host != "localhost":
            if ips := await _hedge(host, flight, host in self._overruled):
                return ips
        return await asyncio.shield(flight.result) or []

    def _join(self, host: str) -> _Flight:
        """Return the system's lookup of a host, and begin one if none is under way."""
        if host in self._flights:
            return self._flights[host]
        flight = _Flight(asyncio.get_running_loop().create_future(), now() + _PATIENCE)
        # The threads of asyncio's own lookups would keep the process from exiting.
        start_thread(lambda: resolve(flight.result, _ask_system(host)), "conch lookup")
        flight.result.add_done_callback(lambda _: self._land(host))
        self._flights[host] = flight
        return flight

    def _land(self, host: str) -> None:
        flight = self._flights.pop(host)
        ips = flight.result.result()
        self._overruled.discard(host)
        if ips is not None and flight.rival and set(ips).isdisjoint(flight.rival):
            self._overruled.add(host)


def _ask_system(host: str) -> list[str] | None:
    try:
        found = original("socket", "getaddrinfo")(host, None, type=socket.SOCK_STREAM)
    except (OSError, UnicodeError) as error:
        return [] if getattr(error, "errno", None) == socket.EAI_NONAME else None
    return list(dict.fromkeys(str(place[0]) for *_, place in found))


async def _hedge(host: str, flight: _Flight, overruled: bool) -> list[str]:
    """Ask all name servers. Return addresses that count, or none once the system has answered."""
    servers, names = _configuration(host)
    latest: dict[int, list[str]] = {}
    changes = Changes()

    def hear(server: int, ips: list[str]) -> None:
        latest[server] = ips
        if min(latest) > 0:
            flight.rival = latest[min(latest)] or flight.rival
        changes.announce()

    def best(is_overdue: bool) -> list[str]:
        server = min(latest, default=0) if is_overdue and not overruled else 0
        return latest.get(server, [])

    polls = [spawn(_poll(s, names, functools.partial(hear, i))) for i, s in enumerate(servers)]
    try:
        for is_overdue, timeout in (False, flight.overdue - now()), (True, None):
            found = functools.partial(best, is_overdue)
            with contextlib.suppress(Interrupted):
                await changes.unless(found, asyncio.wait([flight.result]), timeout)
            if flight.result.done() or found():
                break
        return [] if flight.result.done() else found()
    finally:
        for poll in polls:
            poll.cancel()


def _configuration(host: str) -> tuple[list[str], list[str]]:
    """Return the name servers, and the names to ask for in the order of the search list."""
    try:
        text = re.sub("[#;].*", "", _CONFIG.read_text(errors="replace"))
    except OSError:
        return [], []
    servers = re.findall(r"^nameserver[ \t]+(\S+)", text, re.M)[:3]
    if host.endswith("."):
        return servers, [host]
    domains = ["", *re.findall(r"^(?:search|domain)[ \t]+(.*)", text, re.M)][-1].split()
    dots = int(["1", *re.findall(r"^options.*\bndots:([0-9]+)", text, re.M)][-1])
    longer = [f"{host}.{domain}" for domain in domains]
    return servers, [host, *longer] if host.count(".") >= dots else [*longer, host]


async def _poll(server: str, names: list[str], hear: Callable[[list[str]], None]) -> None:
    """Ask a name server again and again. At most two queries are open."""

    async def ask(limit: float) -> None:
        with contextlib.suppress(Interrupted, OSError, ValueError, IndexError, struct.error):
            hear(await within(limit, _ask_server(server, names)))

    slow, due = spawn(ask(_SLOW_ANSWER)), now()
    try:
        while True:
            await asyncio.sleep(due + _ASK_AGAIN - now())
            due = now()
            if slow.done():
                slow = spawn(ask(_SLOW_ANSWER))
            else:
                await ask(_ASK_AGAIN)
    finally:
        slow.cancel()


async def _ask_server(server: str, names: list[str]) -> list[str]:
    flags = socket.AI_NUMERICHOST
    family, *_, place = original("socket", "getaddrinfo")(server, _PORT, flags=flags)[0]
    with new_socket(family, socket.SOCK_DGRAM) as sock:
        sock.connect(place)
        for name in names:
            if ips := await _query(sock, name, _A) + await _query(sock, name, _AAAA):
                return ips
    return []


async def _query(sock: socket.socket, name: str, kind: int) -> list[str]:
    """Ask for one kind of address. Raise ValueError unless the answer is complete."""
    labels = name.rstrip(".").encode("idna").split(b".")
    question = b"".join(bytes([len(x)]) + x for x in labels) + struct.pack(">BHH", 0, kind, 1)
    number = os.urandom(2)
    sock.send(number + struct.pack(">5H", 0x100, 1, 0, 0, 0) + question)
    answer = await asyncio.get_running_loop().sock_recv(sock, 4096)
    flags, _, records = struct.unpack_from(">3H", answer, 2)
    at, ips = 12 + len(question), []
    is_ours = answer[:2] == number and answer[12:at].lower() == question.lower()
    if not is_ours or flags & 0x820F not in (0x8000, 0x8003):  # It is truncated, or a failure.
        raise ValueError("the name server has no answer")
    for _ in range(records):
        while 0 < answer[at] < 0xC0:  # A name ends with a zero or with a pointer of two bytes.
            at += 1 + answer[at]
        at += 2 if answer[at] else 1
        has, _, _, length = _RECORD.unpack_from(answer, at)
        at += _RECORD.size + length
        if has == kind:
            ips.append(str(ipaddress.ip_address(answer[at - length : at])))
    return ips
