"""Turns the answers of a peer into events for the failover machine."""

from __future__ import annotations

from collections.abc import Iterable

from .._clock import parse_duration, to_ns
from .._failover._events import Event
from .._wire._link import Message
from ._lease import end_of
from ._session import Session
from ._tenure import Tenure


def read_keep_alive(call: int, session: Session, answer: Message, holds: Iterable[Tenure]) -> Event:
    """Return the event for the answer to a keep-alive, and give the holds their news."""
    listed, ended = (
        {(entry["lock"], int(entry["token"])): entry for entry in answer.get(field, [])}
        for field in ("leases", "ended")
    )
    leases, over = {}, set()
    for hold in holds:
        key = hold.lock, hold.token
        if hold.leg.session is session:
            hold.note(listed.get(key) or ended.get(key, {}))
            if key in listed:
                leases[hold.number] = to_ns(end_of(listed[key]))
            elif key in ended and not ended[key].get("letGo"):
                over.add(hold.number)
    return Event(
        "answered",
        call,
        term=to_ns(session.term),
        grace=to_ns(parse_duration(answer.get("grace", "0s"))),
        serves=not answer.get("noMajority"),
        leases=leases,
        over=over,
    )
