"""Empty settings, which usually come from a secret or a variable that is missing.

The peer of this machine may be of another cluster than the one that was meant, so no client falls
back to it.
"""

from __future__ import annotations

import os

from .. import _arguments
from .._errors import ConchError
from . import _credential


def check(addr: object, credential: object) -> None:
    """Raise ConchError if a setting is empty, and no other names a peer."""
    empty = _empty_settings(addr, credential)
    if empty and not _names_a_peer(addr, credential):
        remedy = "remove it" if empty[0].startswith("$") else "pass None"
        raise ConchError(
            f"{empty[0]} is empty: give it a value. To use the peer of this machine, {remedy},"
            " or set $CONCH_ADDR to that peer's address"
        )


def warn(addr: object, credential: object) -> None:
    """Warn of the empty settings that check accepts."""
    if _names_a_peer(addr, credential):
        for name in _empty_settings(addr, credential):
            remedy = "unset it" if name.startswith("$") else "pass None"
            _arguments.warn(f"{name} is empty, so it is not used; give it a value, or {remedy}")


def _names_a_peer(addr: object, credential: object) -> bool:
    return bool(addr or credential or os.environ.get("CONCH_ADDR") or _credential.in_environment())


def _empty_settings(addr: object, credential: object) -> list[str]:
    """Return the names of the empty arguments, and of the empty variables that stand in for one."""
    settings = {"addr": addr, "credential": credential}
    if addr is None:
        settings["$CONCH_ADDR"] = os.environ.get("CONCH_ADDR")
    # conch lock empties one of these variables when it sets the other for its command.
    if credential is None and not _credential.in_environment():
        for name in _credential.ENV, _credential.FILE_ENV:
            settings[f"${name}"] = os.environ.get(name)
    return [name for name, value in settings.items() if value is not None and not value]
