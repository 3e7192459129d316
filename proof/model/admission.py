"""Rules 61 to 63: an owner lets a sharer in at another peer.

The hold counts as begun when ADMIT is sent, although its program has yet to hear of it.
"""

from notation import every, obeys, require, step

from .sharer import adopt, take_parts
from .state import Hold, Peer, Token, World


@step
def admit(k: Token, h: Hold, to: Peer, lease: float) -> None:
    """Rule 61. Safety does not depend on which request is served."""
    require(lease <= k.deadline, "rule 61: ADMIT gives no more time than the term has")
    take_parts(k, h)
    h.shares = True
    h.lease = lease
    h.offered = True
    h.peer = to
    to.named[h] = True
    k.lists[h] = obeys("rule 61: an owner lists the sharer that it admits")
    k.until[h] = k.deadline if obeys("rule 61: the list shows the time in ADMIT") else World.now


@step
def receive_admit(h: Hold) -> None:
    """Rule 62: the program enters."""
    require(h.offered and not h.barred)
    require(h.lease > World.now, "rule 62: a peer enters only with time left")
    for other in every(Hold):
        h.arrived[other] = other.begun and other != h
        if not obeys("rule 62: only callers that waited when the request was made enter"):
            h.follows[other] = h.arrived[other]
    h.offered = False
    h.ended = False
    adopt(h.peer, h)
    h.peer.doubt = min(h.peer.doubt, h.number - 1)


@step
def decline(h: Hold) -> None:
    """Rule 62: the peer answers ADMIT with LEFT, for any reason."""
    require(h.offered)
    h.offered = False
    h.ended = True
    h.left = True
