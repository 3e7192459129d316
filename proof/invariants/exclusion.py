"""I1 to I3 and I7: no hold begins while a program believes that it has the whole lock."""

from model.carrier import current
from model.state import (
    Ballot,
    Carrier,
    Hold,
    Peer,
    Renew,
    Term,
    Token,
    Vote,
    Voter,
    World,
)
from notation import claim


def believed(h: Hold) -> bool:
    return h.begun and not h.ended and h.lease > World.now


def exists(k: Token) -> bool:
    return k.owned or k.travels


def alive(t: Term) -> bool:
    return t.deadline > World.now and not t.released


def supports(v: Voter, t: Term, until: float) -> bool:
    """The voter has such a vote, or had it when it crashed."""
    return v.term == t and v.expiry >= until


def firm(v: Voter) -> bool:
    """No YIELD that is on its way can end the vote."""
    return v.renewed or not v.ballot.yielded


def same_hold(c: Carrier, other: Carrier) -> bool:
    return c.made and other.made and c.hold == other.hold


@claim
def theorem_no_entry_during_a_hold(h: Hold, other: Hold) -> None:
    if believed(h) and not h.shares:
        assert not other.follows[h]


@claim
def i1_abstention_outlasts_a_lost_vote(v: Voter) -> None:
    assert World.now >= 0.0 and max(v.expiry, v.abstains) <= World.now + World.ttl
    if v.votes:
        assert v.abstains <= World.now
    else:
        assert v.expiry <= max(World.now, v.abstains)


@claim
def i1_a_vote_has_its_ballot(v: Voter) -> None:
    if v.votes or v.expiry > World.now:
        assert v.ballot.cast and v.ballot.voter == v and v.ballot.term == v.term
        assert v.term.won or not v.renewed


@claim
def i1_yield_follows_inquire(b: Ballot) -> None:
    if b.yielded or b.inquired:
        assert b.inquired and b.cast


@claim
def i1_vote_binds_its_voter(m: Vote) -> None:
    if m.counts:
        assert m.ballot.cast and not m.ballot.yielded
        if m.lease > World.now and not m.term.cancelled and not m.term.released:
            assert supports(m.voter, m.term, m.lease) and m.voter.ballot == m.ballot


@claim
def i1_renewed_binds_its_voter(v: Voter, t: Term) -> None:
    if v.granted[t] > World.now and not t.released:
        assert t.won and supports(v, t, v.granted[t]) and firm(v)


@claim
def i1_a_winner_is_not_cancelled(t: Term) -> None:
    if t.won:
        assert not t.cancelled and t.deadline <= World.now + World.ttl
    else:
        assert not t.released and not t.carried and t.deadline == 0.0


@claim
def i1_only_winners_renew(r: Renew) -> None:
    if r.sent:
        assert r.term.won and r.sender.made


@claim
def i2_one_token_in_a_term(k: Token, other: Token) -> None:
    if exists(k) and exists(other) and k.term == other.term:
        assert k == other


@claim
def i2_a_token_lies_within_its_term(k: Token) -> None:
    if exists(k):
        assert k.made and k.term.won and not k.term.released and k.deadline <= k.term.deadline
    if k.travels:
        assert not k.owned and not k.inside


@claim
def i2_the_token_stays_with_its_holder(h: Hold, k: Token) -> None:
    if believed(h) and not h.shares and exists(k) and k.term == h.term:
        assert k.inside and k.hold == h


@claim
def i2_an_owner_knows_its_hold(k: Token) -> None:
    if k.owned and k.inside:
        h = k.hold
        assert h.begun and not h.ended and not h.shares
        assert h.term == k.term and h.lease == k.deadline


@claim
def i3_a_majority_supports_a_live_term(t: Term, v: Voter) -> None:
    if alive(t) and t.backers.has[v]:
        assert supports(v, t, t.deadline) and firm(v)


@claim
def i3_one_term_is_alive(t: Term, other: Term) -> None:
    if alive(t) and alive(other):
        assert t == other


@claim
def i3_a_hold_lies_within_its_term(h: Hold) -> None:
    if h.begun:
        assert h.term.won
    else:
        assert not h.shares and not h.ended
    if believed(h) and not h.shares:
        assert alive(h.term) and h.lease <= h.term.deadline


@claim
def i3_only_sharers_stay(p: Peer, h: Hold) -> None:
    if p.stays[h] or p.named[h] or h.stayed:
        assert h.shares


@claim
def i3_an_admitted_sharer_has_no_other_peer(h: Hold, p: Peer, c: Carrier) -> None:
    if h.offered:
        assert h.shares and not h.whole and not p.stays[h] and not (c.made and c.hold == h)
        assert p.named[h] == (p == h.peer) and (h.barred or not h.ended)


@claim
def i3_entries_have_an_order(h: Hold, other: Hold) -> None:
    assert (h.follows[other] or other.follows[h]) == (h.begun and other.begun and h != other)


@claim
def i7_a_carried_term_has_no_token(k: Token) -> None:
    if exists(k):
        assert not k.term.carried


@claim
def i7_a_carried_term_has_one_writer(h: Hold) -> None:
    if believed(h) and not h.shares and h.term.carried:
        assert h.term.holder == h
    if h.move != 0:
        assert h.move > 0 and h.begun and (h.shares or h.term.carried)


@claim
def i7_a_carrier_has_the_last_hold_of_its_term(c: Carrier) -> None:
    h = c.hold
    if c.made:
        assert c.term.carried and c.term.holder == h and h.begun and 0 <= c.move <= h.move
        assert h.shares or h.term == c.term
    if c.checked:
        assert c.made
    if c.asked or c.downgraded:
        assert c.checked and c.asked and h.shares
    if c.released:
        assert c.checked and c.term.released


@claim
def i7_each_move_has_one_carrier(c: Carrier, other: Carrier) -> None:
    if same_hold(c, other):
        assert c.term == other.term and (c.move != other.move or c == other)
        if c.asked:
            assert other.move <= c.move


@claim
def i7_a_hold_needs_its_term_until_the_downgrade(c: Carrier, p: Peer) -> None:
    h = c.hold
    if current(c) and not c.downgraded:
        assert not p.stays[h] and not h.stayed and h.term == c.term
        if believed(h):
            assert alive(c.term) and h.lease <= c.term.deadline
