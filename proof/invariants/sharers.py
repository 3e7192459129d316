"""I6: an owner knows every sharer. This builds on exclusion.py and tokens.py."""

from model.owner import last_number
from model.state import Carrier, Hold, Peer, Renew, Token, Vote, Voter, World
from model.voter import knows
from notation import claim

from .exclusion import alive, believed, exists, firm
from .tokens import pending


def same_term(r: Renew, k: Token) -> bool:
    return r.sent and exists(k) and r.term == k.term


def open_question(r: Renew, k: Token, h: Hold) -> bool:
    """The owner would still count an answer to this RENEW that the sharer is out."""
    return same_term(r, k) and r.gone[h] and k.lists[h] and k.until[h] <= r.asked


def was_let_go(p: Peer, h: Hold) -> bool:
    return p.named[h] and not h.ended and not h.offered and not p.stays[h]


def ends_by_release(v: Voter) -> bool:
    return v.votes and firm(v) and v.term.released and not v.term.carried


def awaits_release(v: Voter, h: Hold) -> bool:
    """Its vote lasts as long as the stay, unless a RELEASE that names the sharer ends it."""
    return ends_by_release(v) and v.allowed[h] <= min(v.expiry, v.term.names[h])


@claim
def i6_the_token_lists_every_sharer(k: Token, h: Hold) -> None:
    if exists(k) and alive(k.term) and believed(h) and h.shares:
        assert k.lists[h]


@claim
def theorem_a_writer_is_alone(h: Hold, other: Hold) -> None:
    if believed(h) and not h.shares and believed(other):
        assert other == h


@claim
def i6_no_live_stay_is_called_over(h: Hold, latest: Hold) -> None:
    """While clocks run, a voter that says that a stay is over is right."""
    if h.begun and latest.begun and latest.whole and h.number < latest.number:
        assert not believed(h)


@claim
def i6_left_is_true(p: Peer, h: Hold) -> None:
    if h.called:
        assert h.shares
    if h.left:
        assert h.ended
    if was_let_go(p, h):
        assert h.number <= p.doubt and p.let_go[h]


@claim
def i6_admit_lowers_no_doubt_that_is_needed(h: Hold, other: Hold) -> None:
    if h.offered and not h.barred and was_let_go(h.peer, other):
        assert other.number < h.number


@claim
def i6_a_stay_lies_within_its_term(h: Hold) -> None:
    if believed(h) and h.shares and not h.stayed:
        assert alive(h.term) and h.lease <= h.term.deadline


@claim
def i6_the_token_knows_what_its_term_lent(k: Token, h: Hold) -> None:
    if exists(k) and k.lists[h]:
        assert h.shares
        if believed(h) and not h.stayed and h.term == k.term:
            assert h.lease <= k.until[h]


@claim
def i6_a_majority_allows_a_stay(v: Voter, h: Hold) -> None:
    if h.stayed and h.backers.has[v]:
        assert v.allowed[h] >= h.lease


@claim
def i6_stayed_binds_its_voter(v: Voter, h: Hold) -> None:
    assert 0.0 <= v.known[h] <= World.now + World.ttl
    assert 0.0 <= v.allowed[h] <= World.now + World.ttl
    if v.allowed[h] > World.now and not h.ended:
        assert v.allowed[h] <= max(v.known[h], v.abstains) or awaits_release(v, h)


@claim
def i6_vote_names_all_that_may_stay(m: Vote, h: Hold) -> None:
    if pending(m) and m.voter.allowed[h] > World.now and not h.ended:
        assert m.names[h]
    if pending(m) and m.voter.votes and knows(m.voter, h) and not h.ended:
        assert m.names[h]


@claim
def i6_renew_lies_in_the_past(r: Renew) -> None:
    if r.sent:
        assert r.order <= World.renewals and r.asked <= World.now


@claim
def i6_renew_asks_about_sharers(r: Renew, h: Hold) -> None:
    if r.gone[h]:
        assert r.sent and r.asks and h.shares


@claim
def i6_an_owner_has_a_number_of_its_own(r: Renew, k: Token) -> None:
    if same_term(r, k):
        assert r.number <= last_number(k)
        if r.sender != k:
            assert r.number < last_number(k)


@claim
def i6_earlier_owners_gave_lower_numbers(r: Renew, earlier: Renew) -> None:
    if r.sent and r.asks and earlier.sent and earlier.term == r.term and earlier.order < r.order:
        assert earlier.sender == r.sender or earlier.number < r.number


@claim
def i6_an_open_question_is_repeated(r: Renew, later: Renew, k: Token, h: Hold) -> None:
    if open_question(r, k, h) and same_term(later, k) and later.order >= r.order:
        assert later.gone[h]


@claim
def i6_an_answer_has_a_question(r: Renew, v: Voter, h: Hold) -> None:
    if r.out[v][h]:
        assert r.gone[h] and r.order <= v.heard[r.sender] and r.lease[v] <= v.granted[r.term]


@claim
def i6_a_denial_binds_its_voter(r: Renew, k: Token, v: Voter, h: Hold) -> None:
    if open_question(r, k, h) and r.out[v][h] and r.lease[v] > World.now:
        assert not knows(v, h) or r.lease[v] <= v.abstains
        assert h.ended or v.allowed[h] <= World.now
        if v.votes:
            assert v.denied[h] and v.asker >= r.number


@claim
def i7_no_other_hold_relies_on_a_carried_term(h: Hold) -> None:
    if believed(h) and not h.stayed and h.term.carried:
        assert h.term.holder == h


@claim
def i7_a_term_gives_no_time_after_the_downgrade(c: Carrier) -> None:
    h = c.hold
    if c.downgraded and believed(h) and not h.stayed and h.term == c.term:
        assert h.lease <= c.since + World.ttl
