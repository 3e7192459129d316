"""I4: numbers are taken in growing order. This builds on exclusion.py."""

from model.state import Carrier, Hold, Renew, Term, Token, Vote, Voter, World
from notation import claim

from .exclusion import alive, exists, firm


def covers(base: int, t: Term, ceiling: int) -> bool:
    """The base is at least every number that the term uses up to the ceiling."""
    return base >= ceiling or (t.released and base >= t.last)


def pending(m: Vote) -> bool:
    """The VOTE may still help to win a term."""
    return m.counts and m.lease > World.now and not m.term.won and not m.term.cancelled


def remembers(v: Voter, t: Term, ceiling: int, lasts: bool) -> None:
    """The voter offers no other term a number that t uses up to the ceiling."""
    assert covers(v.floor, t, ceiling)
    if not covers(v.base, t, ceiling):
        assert v.votes and v.term == t and v.ceiling >= ceiling and lasts
    if (v.votes or v.expiry > World.now) and v.term != t:
        assert covers(v.offer - 1, t, ceiling)


@claim
def theorem_tokens_grow(h: Hold, earlier: Hold) -> None:
    """A hold whose call had returned before that of h was made has begun before h."""
    if h.follows[earlier]:
        assert h.number > earlier.number


@claim
def i4_no_live_term_is_called_over(r: Renew, latest: Hold) -> None:
    """Rule 4. While clocks run, a voter that says that a term is over is right."""
    if r.sent and latest.begun and latest.origin != r.term and r.number < latest.number:
        assert not alive(r.term)


@claim
def i4_the_floor_covers_a_vote(v: Voter) -> None:
    assert v.base >= 0 and v.offer >= 1 and v.floor >= 0
    if v.votes:
        assert v.floor >= v.ceiling
    if v.votes and not v.term.won:
        assert v.offer <= min(v.base + 1, v.ceiling)


@claim
def i4_vote_is_remembered(m: Vote) -> None:
    if m.counts and not m.term.cancelled:
        remembers(m.voter, m.term, m.ceiling, m.voter.ballot == m.ballot)
    if pending(m):
        assert m.offer >= m.voter.offer


@claim
def i4_renewed_is_remembered(v: Voter, t: Term) -> None:
    remembers(v, t, v.confirmed[t], t.won and firm(v))


@claim
def i4_a_majority_remembers_the_ceiling(v: Voter, t: Term) -> None:
    if t.confirmers.has[v]:
        remembers(v, t, t.ceiling, t.won and firm(v))


@claim
def i4_used_numbers_are_confirmed(t: Term) -> None:
    assert 0 <= t.used <= t.ceiling and t.start >= 0
    if not t.won:
        assert t.used == 0
    if t.released:
        assert t.used <= t.last


@claim
def i4_the_token_has_the_last_number(k: Token) -> None:
    if exists(k):
        assert k.number >= max(k.term.start, k.term.used) and k.ceiling <= k.term.ceiling
        if k.inside:
            assert k.term.used == k.number <= k.ceiling


@claim
def i4_a_live_term_is_above_all_others(t: Term, other: Term) -> None:
    if alive(t) and other != t:
        assert other.used <= t.start


@claim
def i4_an_entry_uses_its_number(h: Hold) -> None:
    if h.begun:
        assert h.origin.won and h.number <= h.origin.used


@claim
def i4_renew_has_a_number_of_its_term(r: Renew) -> None:
    if r.sent:
        assert r.number >= r.term.start


@claim
def i4_a_ticket_comes_with_confirmed_numbers(t: Term, v: Voter) -> None:
    if t.issued:
        assert t.carried and (v.confirmed[t] >= t.used + World.spare or not t.issuers.has[v])


@claim
def i4_a_carrier_is_above_all_entries_of_its_term(c: Carrier, v: Voter) -> None:
    t = c.term
    if c.made:
        assert t.last == t.used
    if c.answered[v]:
        assert c.made and t.issued and (c.highest[v] >= t.used or not t.issuers.has[v])
    if c.checked:
        assert c.number >= t.used
