"""Replaces the credential of a running client, by the rules of client/replace.go.

The client reads its file only after a refusal. It uses the credential in the file only if that has
the same name, and a peer of the same cluster accepts it. The addresses in it are never used.
"""

from __future__ import annotations

import asyncio
import contextlib
import os
import stat
from pathlib import Path

from .._errors import ConchError, Denied
from .._thread._green import start_thread
from .._thread._loop import resolve
from ._address import read_text
from ._credential import Foreign, Refused, name_in, parse
from ._http import Target
from ._link import Link
from ._tls import Credential, Credentials

_READ_TIME = 2.0  # It bounds the wait for a file system that hangs.


class _Unusable(ConchError):
    """The file has no credential that the client may use."""


class Replacement:
    """Makes the first connections of links, and replaces a credential that a peer refuses."""

    def __init__(self, credentials: Credentials):
        self._credentials, self._file = credentials, credentials.file
        self._reading: asyncio.Future[str | _Unusable] | None = None

    async def connect(self, link: Link) -> None:
        """Upgrade a link. A refusal says why the file was of no use."""
        while not link.is_accepted:
            used = self._credentials.credential
            assert used
            try:
                await link.upgrade()
                link.is_accepted = True
            except Refused as refusal:
                try:
                    await self._replace(used, link.target, refusal)
                except _Unusable as why:
                    text = f"{refusal}. The client has read its file again: {why}"
                    raise type(refusal)(text) from None
                if self._credentials.credential is used:
                    raise

    async def _replace(self, old: Credential, target: Target, refusal: Refused) -> None:
        """Change to the credential in the file, unless that is the old one."""
        if self._credentials.credential is not old:  # Another attempt has replaced it.
            return
        new = await self._read()
        if new.cert == old.cert:
            return

        old_name, new_name = name_in(old.cert), name_in(new.cert)
        if not new_name or new_name != old_name:
            raise _Unusable(
                f"{self._file} is for {new_name or 'no client'}, not for {old_name}, "
                "so restart this program to use it"
            )

        # Only a new CA explains a foreign certificate. Otherwise that is a proxy's.
        if isinstance(refusal, Foreign) and new.ca == old.ca:
            return

        # The ID outlasts a change of the CA. It is 0 if the client has not reached a peer yet.
        cluster_id = self._credentials.cluster_id
        found_id = await self._trial(new, target)
        is_own_cluster = found_id == cluster_id if cluster_id else new.ca == old.ca
        if not is_own_cluster:
            raise _Unusable(
                f"{self._file} may be for another cluster, so restart this program to use it"
            )

        if self._credentials.credential is old:
            self._credentials.replace(new)

    async def _trial(self, new: Credential, target: Target) -> int:
        """Return the ID of the cluster whose peer accepts a credential.

        If the peer does not answer, the credential may be good, so the error is no refusal.
        """
        with contextlib.closing(Link(target, Credentials.of(new))) as link:
            try:
                answer = await link.call("Peers/Get", None)
            except Denied:
                raise _Unusable(
                    f"{self._file} has another credential, which does not work either"
                ) from None
        return int(answer.get("roll", {}).get("clusterId", 0))

    async def _read(self) -> Credential:
        """Read the file in one thread at a time, because a read that hangs must block nothing."""
        if not self._reading or self._reading.done():
            self._reading = _begin_reading(self._file)
        reading = self._reading
        await asyncio.wait([reading], timeout=_READ_TIME)
        if not reading.done():
            raise _Unusable(f"reading {self._file} takes longer than {_READ_TIME:g} s")

        text = reading.result()
        if isinstance(text, _Unusable):
            raise _Unusable(str(text))
        try:
            return parse(text)
        except ConchError as error:
            raise _Unusable(f"{self._file}: {error}") from None


def _begin_reading(path: str) -> asyncio.Future[str | _Unusable]:
    reading: asyncio.Future[str | _Unusable] = asyncio.get_running_loop().create_future()
    try:
        start_thread(lambda: resolve(reading, _read_regular(path)), "conch-credential")
    except RuntimeError:  # The interpreter is exiting, or has no room for a thread.
        reading.set_result(_read_regular(path))
    return reading


def _read_regular(path: str) -> str | _Unusable:
    try:
        if not stat.S_ISREG(os.stat(path).st_mode):
            return _Unusable(f"{path} is not a regular file")
        return read_text(Path(path))
    except OSError as error:
        return _Unusable(str(error))
