"""Calls that are about the cluster, and not about a hold."""

from __future__ import annotations

import contextlib

from .._errors import ConchError, is_temporary
from .._thread._waiting import Interrupted, within
from .._wire._link import Message
from ._client import OPEN_TIME, Client
from ._session import Session

_LOOK_TIME = 3 * OPEN_TIME  # It is enough for ask to try two peers.


async def ask(client: Client, method: str, timeout: float, /, **fields: object) -> Message:
    """Call a method at the present peer. If that peer is gone, call it once more at the next."""

    async def call(session: Session) -> Message:
        asking = session.link.call(method, timeout, **fields)
        return await client.changes.unless(lambda: session.retired, asking)

    client.check_open()
    session = await client.session()
    link = session.link
    try:
        return await call(session)
    except ConchError as error:
        if not is_temporary(error):
            raise
        # The search only begins when the keep-alive is overdue, and then needs time, too.
        with contextlib.suppress(Interrupted):
            await client.changes.unless(lambda: session.retired, session.refresh(OPEN_TIME))
        session = await client.session()
        if session.link is link:
            raise
    return await call(session)


async def look(client: Client, lock: str) -> Message:
    """Get the view of a lock. Views need HTTP, so a crowd takes turns at a few connections."""

    async def in_turn() -> Message:
        session = await client.session()
        async with session.queue("Views/Get"):
            return await ask(client, "Views/Get", OPEN_TIME, lock=lock)

    return await within(_LOOK_TIME, in_turn())
