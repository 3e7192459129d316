"""Calls that are about the cluster, and not about a hold."""

from __future__ import annotations

import contextlib

from ._client import OPEN_TIME, Client
from ._errors import ConchError, is_temporary
from ._link import Message
from ._session import Session
from ._waiting import Interrupted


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
