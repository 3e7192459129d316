"""The pauses between the attempts of the failover machine.

See Back-off in docs/internals/protocol.md.

In these functions, until is the end of the first lease, and grace is what the holds can afford.
"""

from __future__ import annotations

from collections.abc import Collection

from ._events import NEVER
from ._failover_state import Address, Attempt

MS = 1_000_000
MIN_PAUSE, MAX_PAUSE = 20 * MS, 1000 * MS
HANDSHAKE_COST = 20  # So many keep-alives cost a peer as much as a new connection and a move.


def backoff(tries: int, limit: int) -> int:
    """Return the pause after a number of tries, which is at least 1."""
    return min(MIN_PAUSE << min(tries - 1, 10), limit)


def stagger(term: int) -> int:
    """Return the least time that an attempt gets before the next one begins."""
    return min(term // 10, 100 * MS)


def gap(term: int) -> int:
    """Return the least time between two handshakes at one address."""
    return min(term // 10, 250 * MS)


def turn(attempts: Collection[Attempt], term: int, until: int, grace: int, had_peer: bool) -> int:
    """Return when the next attempt may begin beside those that are under way."""
    began, active = max(a.began for a in attempts), max(a.active for a in attempts)
    due = began + min(grace, (until - began) // 10)
    if connected := sum(a.connected for a in attempts):
        pause = min(max(gap(term), HANDSHAKE_COST * grace) << min(connected - 1, 10), term // 2)
        if had_peer and grace == 0:
            pause = min(pause, MAX_PAUSE)
        answered = max((a.active for a in attempts if a.answered), default=-NEVER)
        latest = max(began + (until - began) // (1 + connected), answered + (until - answered) // 3)
        due = min(active + pause, latest)
    return max(due, began + stagger(term))


def rest(a: Address, term: int, until: int, grace: int) -> int:
    """Return when an address may be dialed again."""
    limit = MAX_PAUSE if until == NEVER else min(MAX_PAUSE, max(term // 50, stagger(term)))
    due = a.handshake + gap(term) + min(grace, (until - a.handshake) // 10)
    return max(due, a.dialed + backoff(max(a.tries, 1), limit))
