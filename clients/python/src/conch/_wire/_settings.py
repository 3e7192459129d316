"""What a client is made from."""

from __future__ import annotations

from dataclasses import dataclass

from ._tls import Credentials


@dataclass(frozen=True)
class Settings:
    """The checked arguments of a client."""

    addrs: list[str]
    credentials: Credentials | None
    ttl: float | None
    label: str
    alone: bool
    eager: bool
    learns: bool = False  # The addresses are those of a credential, and peers tell later ones.
    follows: bool = False  # The address is the default, and may change until a peer has run.
