"""Looks up a host name in less time than a lease lasts, even if a name server does not answer.

The system's resolver asks one server after the other, and by default waits 5 s for each.
"""

from __future__ import annotations

import asyncio
import contextlib
import ipaddress
import os
import re
import socket
import struct
import threading
from pathlib import Path

from ._loop import new_socket, resolve, spawn

_CONFIG, _PORT = Path("/etc/resolv.conf"), 53
_HEAD_START = 0.2  # The system's resolver works alone for this long.
_ASK_AGAIN = 0.5  # The servers are asked this often while it hangs: the name may appear meanwhile.
_ROUNDS = 4  # A query keeps its socket for so many of these rounds.
_A, _AAAA = 1, 28
_RECORD = struct.Struct(">HHIH")  # A record's name is followed by its type, class, TTL and length.


async def look_up(host: str) -> list[str]:
    """Return the IP addresses of a host. Only the system's resolver can say that there are none."""
    with contextlib.suppress(ValueError):
        return [str(ipaddress.ip_address(host))]
    found: asyncio.Future[list[str]] = asyncio.get_running_loop().create_future()
    try:  # The threads of asyncio's own lookups would keep the process from exiting.
        threading.Thread(target=lambda: resolve(found, _ask_system(host)), daemon=True).start()
    except RuntimeError:
        return []
    await asyncio.wait([found], timeout=_HEAD_START)
    servers, names = ([], []) if found.done() or host == "localhost" else _configuration(host)
    asking: list[asyncio.Task[None]] = []
    try:
        while servers and not found.done():
            asking += [spawn(_ask_server(server, names, found)) for server in servers]
            await asyncio.wait([found], timeout=_ASK_AGAIN)
            for task in asking[: -_ROUNDS * len(servers)]:
                task.cancel()
        return await found
    finally:
        for task in asking:
            task.cancel()


def _ask_system(host: str) -> list[str]:
    try:
        found = socket.getaddrinfo(host, None, type=socket.SOCK_STREAM)
    except (OSError, UnicodeError):
        return []
    return list(dict.fromkeys(str(place[0]) for *_, place in found))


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


async def _ask_server(server: str, names: list[str], found: asyncio.Future[list[str]]) -> None:
    with contextlib.suppress(OSError, ValueError, IndexError, struct.error):
        family, *_, place = socket.getaddrinfo(server, _PORT, flags=socket.AI_NUMERICHOST)[0]
        with new_socket(family, socket.SOCK_DGRAM) as sock:
            sock.connect(place)
            for name in names:
                if ips := await _query(sock, name, _A) + await _query(sock, name, _AAAA):
                    return resolve(found, ips)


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
