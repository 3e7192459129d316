"""Sharers fit beside each other, and those that do not fit enter in the order of their tokens.

This builds on exclusion.py, tokens.py and sharers.py.
"""

from model.state import Hold, Part
from notation import claim

from .exclusion import believed


def fit(h: Hold, other: Hold, x: Part) -> bool:
    """The two give the same limit, and do not both have this part."""
    return h.limit == other.limit and not (h.parts[x] and other.parts[x])


@claim
def theorem_no_part_has_two_holders(h: Hold, other: Hold, x: Part) -> None:
    if believed(h) and believed(other) and h != other:
        assert fit(h, other, x)


@claim
def theorem_tokens_exceed_those_of_excluding_holds(h: Hold, earlier: Hold, x: Part) -> None:
    if h.arrived[earlier] and (h.whole or earlier.whole or not fit(h, earlier, x)):
        assert h.number > earlier.number


@claim
def later_holds_leave_room(h: Hold, later: Hold, x: Part) -> None:
    if believed(h) and later.follows[h]:
        assert not later.whole and fit(h, later, x)


@claim
def only_holds_that_began_have_arrived(h: Hold, other: Hold) -> None:
    if h.arrived[other]:
        assert h.begun and other.begun
