"""A model of the mark: rule A11 of docs/algorithms/voters.md.

Three voters choose one version by Paxos, and are upgraded and downgraded at any time. The first
phase of a ballot is one step. Relay serves only peers in one version (rule V4), so an old peer gets
no reserved lock unless it adopts the version that has the mark.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from enum import Enum
from itertools import combinations
from typing import Literal, NamedTuple

# "stripped" is what an old peer makes of a marked version if it drops the mark.
Value = Literal["", "marked", "stripped", "other"]


class Rule(Enum):
    """The places in which an old release must find a marked value invalid."""

    REPORT = "an old peer refuses the mark in REPORT"
    ACCEPT = "an old peer refuses the mark in ACCEPT"
    PROMISE = "an old peer refuses the mark in PROMISE"
    STORED_VERSION = "an old peer refuses the mark in its stored version"
    STORED_VALUE = "an old peer refuses the mark in a stored value that is only accepted"


class Voter(NamedTuple):
    old: bool = True
    promised: int = 0
    accepted: int = 0  # the ballot of value
    value: Value = ""
    adopted: Value = ""


class State(NamedTuple):
    voters: tuple[Voter, ...] = (Voter(),) * 3
    ballots: tuple[Value, ...] = ()  # the values of the ballots from 1 on
    votes: frozenset[tuple[int, int]] = frozenset()  # a ballot, and a voter that has accepted it

    @property
    def adopted(self) -> set[Value]:
        return {v.adopted for v in self.voters if v.adopted}

    @property
    def violation(self) -> str:
        if len(self.adopted) > 1:
            return "one version has two contents"
        if any(v.old and v.adopted == "marked" for v in self.voters):
            return "an old peer is in the marked version"
        return ""

    def with_voter(self, i: int, voter: Voter) -> "State":
        return self._replace(voters=(*self.voters[:i], voter, *self.voters[i + 1 :]))


Steps = Iterator[tuple[str, State]]


@dataclass(frozen=True)
class Model:
    ballots: int  # how many a run may have
    broken: Rule | None = None

    def read(self, value: Value, rule: Rule, *, old: bool) -> Value | None:
        """What a peer makes of a value, or None if it refuses the value."""
        if old and value == "marked":
            return "stripped" if rule is self.broken else None
        return value

    def steps(self, s: State) -> Steps:
        for i, v in enumerate(s.voters):
            yield from self.change_release(s, i, v)
            if not v.adopted:
                yield from self.receive(s, i, v)
        if len(s.ballots) < self.ballots:
            undecided = [i for i, v in enumerate(s.voters) if not v.adopted]
            for majority in combinations(undecided, 2):
                for old in (False, True):  # The proposer may be a spare.
                    yield from self.propose(s, majority, old=old)

    def change_release(self, s: State, i: int, v: Voter) -> Steps:
        value = self.read(v.value, Rule.STORED_VALUE, old=True)
        adopted = self.read(v.adopted, Rule.STORED_VERSION, old=True)
        if v.old:
            yield f"upgrade {i}", s.with_voter(i, v._replace(old=False))
        elif value is not None and adopted is not None:
            downgraded = v._replace(old=True, value=value, adopted=adopted)
            yield f"downgrade {i}", s.with_voter(i, downgraded)

    def receive(self, s: State, i: int, v: Voter) -> Steps:
        chosen = s.adopted
        for ballot, value in enumerate(s.ballots, 1):
            if ballot >= v.promised and (got := self.read(value, Rule.ACCEPT, old=v.old)):
                t = s.with_voter(i, v._replace(promised=ballot, accepted=ballot, value=got))
                yield f"{i} accepts {got}", t._replace(votes=s.votes | {(ballot, i)})
            if sum(b == ballot for b, _ in s.votes) > 1:
                chosen.add(value)
        for value in sorted(chosen):
            if got := self.read(value, Rule.REPORT, old=v.old):
                yield f"{i} adopts {got}", s.with_voter(i, Voter(v.old, adopted=got))

    def propose(self, s: State, majority: tuple[int, ...], *, old: bool) -> Steps:
        promises: list[tuple[int, Value]] = []
        for i in majority:
            v = s.voters[i]
            if (value := self.read(v.value, Rule.PROMISE, old=old)) is None:
                return
            promises.append((v.accepted, value))
            s = s.with_voter(i, v._replace(promised=len(s.ballots) + 1))
        values: list[Value] = ["other"] if old else ["other", "marked"]
        if latest := max(promises)[1]:
            values = [latest]
        proposer = "an old peer" if old else "a new peer"
        for value in values:
            yield f"{proposer} proposes {value}", s._replace(ballots=(*s.ballots, value))
