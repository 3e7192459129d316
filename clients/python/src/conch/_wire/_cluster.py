"""Finds the places at which peers serve, and makes sure that they are of one cluster."""

from __future__ import annotations

import asyncio
import contextlib
import hashlib
import os

from .._errors import ConchError, NoPeer, OtherCluster
from .._thread._loop import spawn
from ._address import UNIX, follow, host_and_port
from ._http import Target
from ._link import Link, Message
from ._replacement import Replacement
from ._resolve import Resolver
from ._tls import Credentials

_FIRST_LOOKUP_TIME = 5.0
# The outage that makes a hold move may affect the name server, so earlier results will do.
_NEXT_LOOKUP_TIME = 0.05
_CONFIRM_TIME = 10.0
_SURVEY_TIME = 0.25  # An address that does not answer delays the first session this long.


class Member:
    """What the peer at an address has said about itself and its cluster."""

    def __init__(self, addr: str, roll: Message):
        peer = roll.get("self", {})
        self.addr = addr
        self.name: str = peer.get("name", "")
        self.cluster: str = roll.get("cluster", "")
        self.id = int(roll.get("clusterId", 0))  # It is 0 until the configuration has changed.
        self.managed = bool(roll.get("managed"))
        # A voter that abstains can reach a majority although it is not ready.
        self.has_majority = not roll.get("unready") or bool(roll.get("health", {}).get("majority"))
        self.voters = {p["name"]: p for p in [peer, *roll.get("others", [])] if p.get("voter")}

    def __str__(self) -> str:
        voters = [f"{name}={v.get('addr', '?')}" for name, v in sorted(self.voters.items())]
        return (
            f"peer {self.name} at {self.addr} is in cluster {self.cluster!r} ({', '.join(voters)})"
        )

    def has_names_of(self, other: Member) -> bool:
        """Report whether two peers name their cluster and its voters alike.

        Where the voters can change, one of the two may be behind, or not yet be a member.
        """
        if self.cluster != other.cluster:
            return False
        if self.id and other.id:
            return self.id == other.id
        changes = self.managed or other.managed or self.id or other.id
        if changes and (not self._both_serve(other) or self.knows_voter_of(other)):
            return True
        return self.voters.keys() == other.voters.keys()

    def _both_serve(self, other: Member) -> bool:
        return self.has_majority and other.has_majority

    def knows_voter_of(self, other: Member) -> bool:
        """Report whether two peers know a common voter, by its address or its incarnation."""
        if self.id and self.id == other.id:
            return True
        return not self.voters or any(
            voter.get(key) and voter[key] == other.voters.get(name, {}).get(key)
            for name, voter in self.voters.items()
            for key in ("addr", "incarnation")
        )

    def may_be_with(self, other: Member) -> bool:
        """Report whether two peers may be of one cluster.

        Names do not show that, since many clusters keep the default. But two peers that both
        reach a majority know a common voter.
        """
        return self.has_names_of(other) and (
            not self._both_serve(other) or self.knows_voter_of(other)
        )

    def succeeds(self, old: Member) -> bool:
        """Report whether this peer may take the place of one that was met earlier."""
        if self.addr != old.addr:
            return self.may_be_with(old)
        # Behind one address, the voters may have moved, or the peer may have a new configuration.
        same_peer = (self.name, self.cluster) == (old.name, old.cluster)
        return self.addr.startswith(UNIX) or self.has_names_of(old) or same_peer


class Cluster:
    """The addresses of a client, and what it has learned about them."""

    def __init__(
        self,
        addrs: list[str],
        credentials: Credentials | None,
        learns: bool = False,
        follows: bool = False,
    ):
        self._follows = follows
        self._credentials, self._learns, self._seed = credentials, learns, os.urandom(16)
        self._addrs = self._arrange(addrs) if learns else addrs
        self._resolver = Resolver()
        self._replacement = Replacement(credentials) if credentials and credentials.file else None
        self._ips: dict[str, list[str]] = {}
        self._lookups: dict[str, asyncio.Task[None]] = {}
        self._known: Member | None = None
        self._surveyed = bool(credentials and credentials.invited)  # Its CA is of one cluster.
        self._confirming: asyncio.Task[None] | None = None
        self.has_choice = False  # There is more than one target.

    def _arrange(self, addrs: list[str]) -> list[str]:
        """Return the addresses of a credential in an order that is random, but fixed for a client.

        So clients spread over the peers, and those of a peer that fails spread over the others.
        """
        return sorted(addrs, key=lambda addr: hashlib.sha256(self._seed + addr.encode()).digest())

    def learn(self, addrs: list[str]) -> bool:
        """Replace the addresses of a credential with later ones. Report whether they differ."""
        if not self._learns or not addrs or sorted(addrs) == sorted(self._addrs):
            return False
        try:
            for addr in addrs:
                host_and_port(addr)
        except ConchError:
            return False
        self._addrs = self._arrange(addrs)
        return True

    async def targets(self) -> list[Target]:
        """List the places to try. A host name stands for all its IP addresses."""
        if self._follows:
            addr, final = follow(self._addrs[0])
            self._addrs, self._follows = [addr], not final
        hosts = [addr for addr in self._addrs if not addr.startswith(UNIX)]
        for addr in hosts:
            if addr not in self._lookups or self._lookups[addr].done():
                self._lookups[addr] = spawn(self._look_up(addr))
        if lookups := [self._lookups[addr] for addr in hosts]:
            await asyncio.wait(lookups, timeout=_NEXT_LOOKUP_TIME)
            while not self._list() and (running := [f for f in lookups if not f.done()]):
                first = asyncio.FIRST_COMPLETED
                done, _ = await asyncio.wait(running, timeout=_FIRST_LOOKUP_TIME, return_when=first)
                if not done:
                    break
        targets = self._list()
        if not targets:
            raise NoPeer(f"no peer answers at {','.join(hosts)}: the host was not found")
        self.has_choice = len(targets) > 1
        if self.has_choice and not self._known and not self._surveyed:
            await self._survey(targets)
            self._surveyed = True
        return targets

    def _list(self) -> list[Target]:
        return [
            Target(addr, ip)
            for addr in self._addrs
            for ip in ([""] if addr.startswith(UNIX) else self._ips.get(addr, []))
        ]

    async def _look_up(self, addr: str) -> None:
        if ips := await self._resolver.look_up(host_and_port(addr)[0]):
            self._ips[addr] = ips

    async def _survey(self, targets: list[Target]) -> None:
        """Compare all peers, so that a wrong address shows now and not on the day it is needed."""
        members: list[Member] = []

        async def ask(target: Target) -> None:
            link = Link(target, self._credentials)
            with contextlib.suppress(ConchError), contextlib.closing(link):
                answer = await link.call("Peers/Get", _SURVEY_TIME)
                members.append(Member(target.addr, answer.get("roll", {})))

        await asyncio.wait([spawn(ask(target)) for target in targets])
        for i, member in enumerate(members):
            for earlier in members[:i]:
                if not member.may_be_with(earlier):
                    raise _other_cluster(earlier, member)

    async def connect(self, link: Link) -> None:
        """Make the first connection of a link. After a refusal, try the credential's file."""
        if self._replacement:
            await self._replacement.connect(link)
        else:
            await link.upgrade()

    def admit(self, member: Member) -> None:
        """Raise an error if a peer is, or may be, of another cluster than the earlier ones."""
        known = self._known
        if known and not member.succeeds(known):
            raise _other_cluster(known, member)
        is_stranger = known and member.addr != known.addr and not member.knows_voter_of(known)
        if known and known.has_majority and is_stranger:
            raise NoPeer(f"the peer at {member.addr} is not ready, and may be of another cluster")
        if not known or member.has_majority:
            self._known = member
            if self._credentials and member.id:
                self._credentials.cluster_id = member.id

    def confirm(self, link: Link) -> None:
        """Ask a peer that has a majority about its cluster, if no such peer has described that.

        What a peer without a majority says fits other clusters, too.
        """

        async def ask() -> None:
            answer = await link.call("Peers/Get", _CONFIRM_TIME)
            self.admit(Member(link.target.addr, answer.get("roll", {})))

        is_asking = self._confirming and not self._confirming.done()
        if self._known and not self._known.has_majority and not is_asking:
            self._confirming = spawn(ask())

    def identify(self, cluster_id: int) -> None:
        """Take note of the ID that the cluster gets with its first change."""
        if self._known and not self._known.id:
            self._known.id = cluster_id


def _other_cluster(a: Member, b: Member) -> OtherCluster:
    advice = "give only addresses of one cluster"
    if not a.id and b.id and a.cluster == b.cluster:  # The ID came after the last session.
        advice += " or, if all its voters have been replaced, restart this program"
    return OtherCluster(f"{a}, but {b}; {advice}")
