"""What one peer keeps of a client, and the calls that keep it alive."""

from __future__ import annotations

import asyncio
import contextlib
from typing import TYPE_CHECKING

from ._clock import backoff, format_duration, now, now_ns, parse_duration
from ._cluster import Member
from ._errors import ConchError, NoPeer, OtherCluster
from ._link import Link, Message
from ._loop import spawn, urgently

if TYPE_CHECKING:
    from ._client import Client
    from ._tenure import Tenure

TELL_TIME = 0.25  # A peer gets at least this long to confirm the end of a request.
_CLOSE_TIME = 2.0
_MIN_INTERVAL = 0.005
_MAX_INTERVAL = 5.0  # A lease counts from the latest keep-alive, so its slack grows with this.


def _renewed(leases: list[Message], renewal: Message) -> list[Message]:
    """Return the leases of a listing with the times of a renewal."""
    asked, lengths = renewal["askedNs"], renewal["lengths"]
    return [{**old, "askedNs": asked, "length": lengths[old.get("group", 0)]} for old in leases]


class Session:
    """A session at one peer.

    New requests go to the client's current session. An earlier one is retired: it only serves the
    holds that it still has, and is closed after the last of them. A session has ended when the
    peer says that it does not know it.
    """

    def __init__(self, client: Client, link: Link, opened: Message, peer: Member | None):
        self.link, self.peer = link, peer
        self.id: str = opened["session"]
        self.ttl = parse_duration(opened["ttl"])
        self.moves = "roll" in opened  # The peer knows tickets and keep-alives that wait.
        self.holds: set[Tenure] = set()
        self._follow(parse_duration(opened.get("roll", {}).get("ttl", opened["ttl"])))
        self.grace = client.crowd = self._grace_in(opened)
        self.retired = self.ended = self.closed = False

        self._client, self._changes = client, client.changes
        self._shown = now()  # The latest keep-alive that was answered was sent then.
        self._doubted = False  # The next keep-alive is due at once.
        self._listed: Message = {}  # It is the latest answer with a numbered list of leases.
        self._farewells: set[asyncio.Future[Message]] = set()

    def _follow(self, peers_ttl: float) -> None:
        """Take note of the TTL of the peers, which an operator may change."""
        self.peers_ttl = peers_ttl
        self.term = min(self.ttl, peers_ttl)  # No new lease is longer.
        self.pause = max(self.term / 50, 0.1)  # It lies between attempts on which a hold depends.
        self.patience = max(self.term / 4, TELL_TIME)  # After it, a connection may be dead.
        for hold in self.holds:
            hold.expect_renewal()

    def _grace_in(self, answer: Message) -> float:
        """Return by how much answers may be late because the peer has many sessions."""
        return min(parse_duration(answer.get("grace", "0s")), self.term / 5)

    async def call(self, method: str, timeout: float | None, /, **fields: object) -> Message:
        """Call a method of Locks in this session, and draw the conclusions if it fails."""
        try:
            return await self.link.call("Locks/" + method, timeout, session=self.id, **fields)
        except ConchError as error:
            if error.code == "not_found":
                self.ended = True
                self.retire()
                for hold in list(self.holds):
                    hold.strand(hold.leg, str(error))
            elif isinstance(error, NoPeer) or error.name == "CLOSED":
                self._doubted = True
                self._changes.announce()
            raise

    def tell(self, method: str, **fields: object) -> asyncio.Future[Message]:
        """End a request or a hold. The call is repeated for as long as the session is open."""

        async def repeat() -> Message:
            pauses, timeout = backoff(self.pause), self.patience
            while not self.ended and not self.closed:
                try:
                    return await self.call(method, timeout, **fields)
                except ConchError as error:
                    # Any other error may be a proxy's, and keep-alives would renew the hold.
                    if error.code == "invalid_argument":
                        break
                await self._changes.until(lambda: self.ended or self.closed, next(pauses))
                timeout = min(1.5 * timeout, self.ttl)
            return {}

        told = urgently(repeat())
        self._farewells.add(told)
        told.add_done_callback(self._farewells.discard)
        return told

    def retire(self) -> None:
        """Send waiters and new requests to another session."""
        if not self.retired:
            self.retired = True
            for hold in self.holds:
                hold.changes.announce()
        self._changes.announce()

    def add(self, hold: Tenure) -> None:
        """Take in a hold that was granted or is to be resumed."""
        self.holds.add(hold)
        self._changes.announce()

    def remove(self, hold: Tenure) -> None:
        """Take out a hold that has moved on or was given back."""
        self.holds.discard(hold)
        self._changes.announce()

    async def run(self) -> None:
        """Keep the session alive while it is needed, and then close it."""
        alive = spawn(self._keep_alive())
        await self._changes.until(lambda: self.retired and not self.holds)
        alive.cancel()
        await urgently(self._close())

    async def _close(self) -> None:
        timeout = TELL_TIME if self._doubted else _CLOSE_TIME
        try:
            # Close alone would leave the lock of a hold with a ticket taken until its lease ends.
            if self._farewells:
                await asyncio.wait(self._farewells, timeout=timeout)
            if not self.ended:
                with contextlib.suppress(ConchError):  # The session then expires at the peer.
                    await self.call("Close", timeout)
        finally:
            self.closed = True
            self.link.close()
            self._client.sessions.discard(self)
            self._changes.announce()

    async def _keep_alive(self) -> None:
        while not self.ended:
            # Each answer lists all holds, so a session with many must not get one for each renewal.
            await asyncio.sleep(_MIN_INTERVAL + min(len(self.holds) / 2000, self.term / 32))
            # Older peers do not say how long leases are, so the holds are asked, too.
            interval = min(self.ttl / 3, self.term / 2, _MAX_INTERVAL)
            while not self._doubted and not self._listens():
                due = min([self._shown + interval, *(hold.due() for hold in self.holds)])
                if due <= now():
                    break
                await self._sleep_until(due)
            await self._check(min(self.term / 5, self.ttl / 8) if self._listens() else 0)

    async def _sleep_until(self, due: float) -> None:
        def sooner() -> bool:
            return self._doubted or self._listens() or any(h.due() < due for h in self.holds)

        await self._changes.until(sooner, due - now())

    def _listens(self) -> bool:
        """Report whether a keep-alive should always wait at the peer for news."""
        return self.moves and any(hold.lasts and not hold.released for hold in self.holds)

    async def _check(self, wait: float) -> None:
        """Send keep-alives until one is answered. After a failure, also look for another peer."""
        pauses, timeout = backoff(self.pause if self.holds else 1.0), self.patience
        replacing: asyncio.Task[None] | None = None
        try:
            while not self.ended:
                wait = 0 if self._doubted else wait
                # Holds that cannot move, or have lost time already, need the rest of their leases.
                hurried = self._doubted or not all(hold.ticket for hold in self.holds)
                with contextlib.suppress(ConchError):
                    return await self.refresh(wait + timeout + (0 if hurried else self.grace), wait)
                self._doubted = True
                replacing = replacing or spawn(self._replace())
                await asyncio.sleep(next(pauses))
                timeout = min(1.2 * timeout, 2 * self.patience)  # The peer may only be slow.
        finally:
            if replacing:
                replacing.cancel()

    async def _replace(self) -> None:
        """Look for another peer. This one gets a head start, because waiters have places here."""
        pauses = backoff(self.pause if self.holds else 1.0)
        await asyncio.sleep(self.pause)
        while not self.retired:
            try:
                await self._client.session(other_than=self)
            except OtherCluster:
                self.retire()  # The waiters then find that out, too.
            except ConchError:
                await asyncio.sleep(next(pauses))

    async def refresh(self, timeout: float, wait: float = 0) -> None:
        """Make one call of KeepAlive, and pass the answer on to the holds."""
        asked = now_ns()
        known = {hold.leg for hold in self.holds if hold.leg.is_granted()}
        waits = {"wait": format_duration(wait)} if wait else {}
        listed = self._listed
        names = {"listing": listed["listing"]} if "listing" in listed else {}
        answer = await self.call("KeepAlive", timeout, askedNs=asked, **waits, **names)
        if "renewal" in answer:
            answer["leases"] = _renewed(listed["leases"], answer["renewal"])
        else:
            self._listed = answer
        self._shown, self._doubted = max(self._shown, asked / 1e9), False
        if "peersTtl" in answer and (ttl := parse_duration(answer["peersTtl"])) != self.peers_ttl:
            self._follow(ttl)
        self.grace = self._client.crowd = self._grace_in(answer)
        self._client.identify(int(answer.get("clusterId", 0)))
        if answer.get("stopping"):
            self.retire()
        leases, ended = (
            {(entry["lock"], int(entry["token"])): entry for entry in answer.get(field, [])}
            for field in ("leases", "ended")
        )
        for hold in list(self.holds):
            key = (hold.lock, hold.token)
            if hold.leg not in known:
                # The answer may be older than the hold, or be about an earlier move.
                self._doubted |= hold.lasts and hold.leg.is_granted()
            elif key in leases:
                hold.accept(hold.leg, leases[key])
            else:
                hold.lose(ended.get(key))
        self._changes.announce()
