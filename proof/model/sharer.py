"""Rules 28 to 34, 36, 38 and 54: shared locks.

What VOTE, TOKEN and RENEW say about sharers is part of the steps that send them.
"""

from notation import every, obeys, require, step

from .owner import begin_hold
from .state import Hold, Majority, Part, Peer, Renew, Term, Token, Voter, World, meet
from .voter import knows


@step
def enter_shared(k: Token, h: Hold) -> None:
    """Rule 28."""
    take_parts(k, h)
    begin_stay(k, h)
    k.lists[h] = obeys("rule 28: a sharer adds itself to the list")


@step
def downgrade(k: Token) -> None:
    """Rule 38."""
    require(k.owned and k.inside and k.deadline > World.now)
    k.inside = False
    begin_stay(k, k.hold)
    k.lists[k.hold] = obeys("rule 38: a downgraded hold goes on the list")


@step
def leave_stay(p: Peer, h: Hold) -> None:
    """Rules 29 and 45: the program is out, and the peer sends LEFT."""
    require(p.stays[h])
    h.ended = True
    h.left = True
    p.stays[h] = False


@step
def let_go(p: Peer, h: Hold) -> None:
    """Rules 33 and 47: the peer stops renewing, for any reason. The program lives on."""
    require(p.stays[h])
    p.stays[h] = False
    p.let_go[h] = True
    p.doubt = max(p.doubt, h.number)
    if obeys("rule 63: a peer enters with no number below one that it has let go"):
        bar(p, h.number)
    if not obeys("rule 47: a carrier that lets go sends no LEFT"):
        h.left = True


@step
def doubt_more(p: Peer, doubt: int) -> None:
    """Section 6. All forgotten locks share one doubt."""
    p.doubt = max(p.doubt, doubt)


@step
def send_wait(k: Token, h: Hold) -> None:
    """Rule 29. This also stands for an owner that looks for its own holds (rule 28)."""
    require(k.owned and k.lists[h])
    h.called = True


@step
def send_left(p: Peer, h: Hold) -> None:
    """Rules 29 and 33. WAIT may reach any incarnation, such as one with an empty disk."""
    require(h.called)
    vouch(p, h)


@step
def say_farewell(p: Peer, h: Hold) -> None:
    """Rule 54: FAREWELL stands for a LEFT for each sharer, without a WAIT."""
    vouch(p, h)


@step
def owner_hears_left(k: Token, h: Hold) -> None:
    """Rules 28, 29 and 57. An unlock sends LEFT as it voids the ticket, so either may tell."""
    require(k.owned and h.left)
    k.lists[h] = False


@step
def voter_hears_left(v: Voter, h: Hold) -> None:
    """Rule 29. A peer that learns that a sharer has left forgets it as a voter, too."""
    require(h.left)
    v.known[h] = 0.0


@step
def extend_stay(k: Token, h: Hold) -> None:
    """Rule 30: the stays of an owner last as long as its term."""
    require(k.owned and k.peer.stays[h])
    lengthen(h, k.deadline)
    h.term = k.term
    h.stayed = False
    if obeys("rule 30: the list shows the time that the term gives a sharer"):
        k.until[h] = max(k.until[h], k.deadline)


@step
def receive_stay(v: Voter, h: Hold, t: Term) -> None:
    """Rules 30 to 33. STAY may come from any past sharer, and name any term that has won.

    It may also come at any time, which covers one that the voter has kept while its vote was sealed.
    """
    require(h.shares and t.won)
    require(World.now >= v.abstains, "rule 33: a voter that abstains lets no sharer stay")
    if not knows(v, h):
        sealed = v.votes and not v.renewed and v.term != t
        require(not sealed, "rule 31: after VOTE a voter adds only sharers of that term")
        require(not v.denied[h], "rule 32: a voter adds no sharer that it has called out")
    v.known[h] = World.now + World.ttl
    v.allowed[h] = max(v.allowed[h], v.known[h])


@step
def record_stay(v: Voter, h: Hold) -> None:
    """Rule 33: a voter that abstains records a sharer that asks, and does not answer."""
    require(h.shares)
    require(World.now < v.abstains, "rule 54: a voter that has stopped records no STAY")
    v.known[h] = World.now + World.ttl


@step
def receive_stayed(p: Peer, h: Hold, q: Majority, lease: float) -> None:
    """Rules 30, 44 and 48. A STAYED for any carrier of the hold counts."""
    require(p.stays[h])
    for v in every(Voter):
        if q.has[v]:
            require(v.allowed[h] >= lease, "rule 30: a sharer stays as long as a majority allows")
    lengthen(h, lease)
    h.stayed = True
    h.backers = q


@step
def hear_of_time(k: Token, h: Hold, until: float) -> None:
    """Rule 32: RENEWED says that a sharer has time left."""
    require(k.owned and k.lists[h])
    require(until > k.until[h], "rule 32: an answer never shortens the time of a sharer")
    k.until[h] = until


@step
def call_out(k: Token, h: Hold, q: Majority, questions: dict[Voter, Renew]) -> None:
    """Rule 32. Each voter may have answered another RENEW of the term."""
    require(k.owned and k.deadline > World.now and k.lists[h] and k.until[h] <= World.now)
    for v in every(Voter):
        if q.has[v]:
            r = questions[v]
            require(r.sent and r.term == k.term)
            require(r.out[v][h], "rule 32: a majority says that the sharer is out")
            require(r.asked >= k.until[h], "rule 32: it was asked after the time had ended")
            require(r.lease[v] > World.now, "rule 32: none of its votes has ended since")
    meet(q, h.backers)
    k.lists[h] = False


def vouch(p: Peer, h: Hold) -> None:
    require(not p.stays[h], "rule 29: LEFT waits until the sharer has left")
    require(p.named[h], "rule 33: a peer vouches only for holds of its own incarnation")
    kept = h.number > p.doubt or not p.let_go[h]  # LEFT goes by the doubt, FAREWELL by its list.
    require(kept, "rule 33: a peer does not vouch for a hold that it let go")
    h.left = True
    if h.offered:
        h.ended = True
    if obeys("rule 63: a peer enters with no number for which it has sent LEFT"):
        bar(p, h.number)


def bar(p: Peer, number: int) -> None:
    for other in every(Hold):
        if other.offered and other.peer == p and other.number <= number:
            other.barred = True


def take_parts(k: Token, h: Hold) -> None:
    """The code adds up how many parts the listed sharers take, and does not name them.

    If that sum and the new share are within the limit, then so many parts are free.
    """
    for other in every(Hold):
        if k.lists[other]:
            require(other.limit == h.limit, "rule 36: all sharers give the same limit")
            for x in every(Part):
                require(not (other.parts[x] and h.parts[x]), "rule 28: a sharer needs free parts")
    begin_hold(k, h)
    h.whole = False


def begin_stay(k: Token, h: Hold) -> None:
    h.shares = True
    adopt(k.peer, h)
    k.peer.doubt = min(k.peer.doubt, h.number - 1)
    k.until[h] = k.deadline


def adopt(p: Peer, h: Hold) -> None:
    p.stays[h] = True
    p.named[h] = True


def lengthen(h: Hold, lease: float) -> None:
    require(lease > h.lease)
    require(h.lease > World.now, "rule 30: a stay that has ended is not extended")
    h.lease = lease
