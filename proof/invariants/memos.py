"""The numbers of memos keep their order when a hold moves.

This builds on exclusion.py and tokens.py.
"""

from model.state import Carrier, Hold, Term, Voter, World
from notation import claim

from .exclusion import alive, firm, same_hold


def precedes(c: Carrier, later: Carrier) -> bool:
    return same_hold(c, later) and c.move < later.move


@claim
def theorem_later_entries_are_above_carried_memos(c: Carrier, h: Hold) -> None:
    if c.made and h.follows[c.hold]:
        assert h.number > c.wrote


@claim
def theorem_later_carriers_write_newer_memos(c: Carrier, later: Carrier) -> None:
    if precedes(c, later) and later.wrote > 0:
        assert later.wrote > c.wrote


@claim
def writes_were_asked_for(c: Carrier) -> None:
    if c.checked:
        assert 0 <= c.wrote <= min(c.number, c.limit)
    else:
        assert c.wrote == 0 and c.limit == 0
    if c.released:
        assert c.limit <= c.number


@claim
def a_vote_knows_the_move_that_it_lends_to(v: Voter, c: Carrier) -> None:
    assert v.move >= 0
    if c.confirmed[v] > 0:
        assert c.made and c.confirmed[v] <= v.confirmed[c.term]
    if c.confirmed[v] > v.base and not c.term.released:
        assert v.move >= c.move


@claim
def only_a_ticket_makes_a_second_carrier(c: Carrier, other: Carrier) -> None:
    if c.made and not c.term.issued:
        assert c.move == 0 and (other == c or not other.made or other.term != c.term)


@claim
def a_majority_remembers_the_limit(v: Voter, c: Carrier) -> None:
    if c.confirmers.has[v]:
        assert v.floor >= c.limit
        if v.base < c.limit:
            assert v.votes and v.term == c.term and firm(v)
            assert v.ceiling >= c.limit and v.move >= c.move
            assert v.ceiling >= c.limit + World.spare or not c.term.issued
        if (v.votes or v.expiry > World.now) and v.term != c.term:
            assert v.offer > c.limit


@claim
def checked_covers_the_limit(v: Voter, c: Carrier, later: Carrier) -> None:
    if precedes(c, later) and later.answered[v] and c.confirmers.has[v]:
        assert later.highest[v] >= c.limit


@claim
def later_carriers_are_above_the_limit(c: Carrier, later: Carrier) -> None:
    if precedes(c, later) and later.checked:
        assert later.number >= c.limit and (later.wrote == 0 or later.wrote > c.limit)


@claim
def later_terms_are_above_the_limit(c: Carrier, t: Term) -> None:
    if c.made and alive(t) and t != c.term:
        assert t.start >= c.limit


@claim
def later_entries_are_above_the_limit(c: Carrier, h: Hold) -> None:
    if c.made and h.follows[c.hold]:
        assert h.number > c.limit
