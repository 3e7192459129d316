"""The state behind a Conch or an AsyncConch: its sessions, and how it opens and closes them."""

from __future__ import annotations

import asyncio
import contextlib
import functools
import os
from dataclasses import dataclass, field

from ._address import UNIX, process
from ._clock import format_duration, now
from ._cluster import Cluster, Member
from ._errors import Closed, ConchError, NoPeer
from ._http import Target
from ._link import Link, Message
from ._loop import spawn, urgently
from ._session import Session
from ._tenure import CLOSED
from ._tls import Credentials
from ._waiting import Changes, Interrupted, race

DEFAULT_TTL = 15.0
OPEN_TIME = 5.0
_UNREADY_DELAY = 0.3  # For each other target, a peer without a majority waits this long.
_GRACES_PER_HANDSHAKE = 5  # A handshake and a move take a peer so many times as long as an answer.


@dataclass(frozen=True)
class Settings:
    """The checked arguments of a client."""

    addrs: list[str]
    credentials: Credentials | None
    ttl: float | None
    label: str
    alone: bool
    eager: bool


@dataclass
class _Search:
    """One attempt to open a session. All tasks that need a session share it."""

    avoids: Session | None = None
    over: bool = False
    error: ConchError | None = None
    hurried: bool = False  # A peer that is not ready waits for the other targets.
    links: list[Link] = field(default_factory=list)


class Client:
    """Uses a cluster through one peer at a time."""

    def __init__(self, settings: Settings):
        self.settings = settings
        self.pid = os.getpid()
        self.changes = Changes()
        self.sessions: set[Session] = set()
        self.current: Session | None = None
        self.crowd = 0.0  # It is the latest grace of any session, and outlasts it.
        self.closing = False  # No hold begins any more.
        self._stopped = False  # No session is opened any more.
        self._cluster = Cluster(settings.addrs, settings.credentials)
        self._search = _Search(over=True)

    def check_open(self) -> None:
        """Raise Closed if the client is being closed."""
        if self.closing:
            raise Closed("the client is closed")

    async def session(self, other_than: Session | None = None) -> Session:
        """Return the current session, and open one if there is none.

        If the current one is other_than, open one at another peer, and retire the old one.
        """
        while not self._stopped:
            current, search = self.current, self._search
            if current and not current.retired and current is not other_than:
                return current
            if search.over:
                return await self._replace(current)
            await self.changes.until(functools.partial(getattr, search, "over"))
            if search.error and search.avoids in (None, other_than):
                raise search.error
        raise Closed("the client is closed")

    async def _replace(self, old: Session | None) -> Session:
        search = self._search = _Search(avoids=old if old and not old.retired else None)
        try:
            return await self.changes.unless(lambda: self._stopped, self._find(old, search))
        except ConchError as error:
            search.error = error
            raise
        finally:
            search.over = True
            self.changes.announce()

    async def _find(self, old: Session | None, search: _Search) -> Session:
        """Open a session at the first peer that answers, beginning after that of the old one."""
        targets = await self._cluster.targets()
        choice = len(targets) > 1
        if old and old.link.target in targets:
            after = targets.index(old.link.target) + 1
            targets = targets[after:] + targets[:after]
            if not old.retired and old.link.target.addr.startswith(UNIX):
                targets.pop()  # Over TCP, a load balancer may choose another peer.
        if not targets:
            raise NoPeer("no other peer answers")
        delay = _UNREADY_DELAY * (len(targets) - 1) if choice else None
        attempts = [functools.partial(self._open, t, old, delay, search) for t in targets]
        try:
            return await race(attempts, OPEN_TIME, lambda: self._waits(search, len(targets)))
        except Interrupted:
            places = ",".join(self.settings.addrs)
            raise NoPeer(f"no peer answers at {places} within {OPEN_TIME:g} s") from None

    def _waits(self, search: _Search, targets: int) -> bool:
        """Report whether the attempts that have a connection get more time for their answers.

        All programs of a crowded peer connect at once when it fails, and each should need only one
        handshake. But a hold keeps time for more attempts, and one that cannot move or is being
        given back does not wait. Each target gets its turn, because races keep their order.
        """
        times = [link.unanswered for link in search.links if link.unanswered is not None]
        patience = min(self.crowd * _GRACES_PER_HANDSHAKE * len(times), OPEN_TIME / (targets + 1))
        for hold in (hold for session in self.sessions for hold in session.holds):
            if hold.released or not hold.has_ended():  # A hold that is released has no time left.
                patience = min(patience, hold.lease.left() / 2 if hold.ticket else 0)
        return bool(times) and not search.hurried and now() - max(times) < patience

    async def _open(
        self, target: Target, old: Session | None, delay: float | None, search: _Search
    ) -> Session:
        """Open a session and make it the current one. The delay is None if there is no choice."""
        link, settings = self._cluster.link(target), self.settings
        search.links.append(link)
        with contextlib.ExitStack() as on_failure:
            on_failure.callback(link.close)
            peer = None
            if delay is not None or old and not old.retired:
                peer = await self._meet(link, old, delay or 0)
            opened = await link.call(
                "Locks/Open",
                None,
                ttl=format_duration(DEFAULT_TTL if settings.ttl is None else settings.ttl),
                label=settings.label,
                process=process(),
                alone=settings.alone,
                punctual=True,
                moves=True,
            )
            if "session" not in opened or "ttl" not in opened:
                raise NoPeer(f"no peer answers at {target.addr}: something else serves there")
            if self.current is not old or search.over or self._stopped:
                raise NoPeer("another peer has answered first")  # This session expires unused.
            if not peer and "roll" in opened:
                peer = Member(target.addr, opened["roll"])
            if peer:
                self._cluster.admit(peer)
            on_failure.pop_all()
        return self._install(link, opened, peer)

    def identify(self, cluster_id: int) -> None:
        """Take note of the cluster's ID, which stays when all voters are replaced."""
        self._cluster.identify(cluster_id)

    async def _meet(self, link: Link, old: Session | None, delay: float) -> Member:
        """Ask a peer who it is. Raise an error if the client must not open a session there."""
        answer = await link.call("Peers/Get", None)
        peer = Member(link.target.addr, answer.get("roll", {}))
        if old and not old.retired:
            same = old.peer.run == peer.run if old.peer else old.link.target == link.target
            if same:
                raise NoPeer("no other peer answers")
        if not peer.ready:
            self._search.hurried = True
            await asyncio.sleep(delay)
        self._cluster.admit(peer)
        return peer

    def _install(self, link: Link, opened: Message, peer: Member | None) -> Session:
        if self.current:
            self.current.retire()
        session = self.current = Session(self, link, opened, peer)
        self.sessions.add(session)
        spawn(session.run())
        return session

    def close(self) -> asyncio.Future[None]:
        """End all holds and requests now. The result is done when the peers have been told."""
        self.closing = True
        self.changes.announce()
        holds = [hold for session in self.sessions for hold in session.holds]
        for hold in holds:
            hold.release(CLOSED)
        return urgently(self._finish())

    async def _finish(self) -> None:
        await self.changes.until(lambda: not any(session.holds for session in self.sessions))
        self._stopped = True
        for session in self.sessions:
            session.retire()
        self.changes.announce()
        await self.changes.until(lambda: not self.sessions)
