"""Decides whether a certificate is that of a peer, as the settings tls-names and tls-domain do."""

from __future__ import annotations

import re
from typing import Any

from .._errors import ConchError
from ._address import SEPARATOR

_PATTERN = re.compile(r"([^{}*]*)\{(peer|program)\}([^{}*]*)")
_PEER_ID = re.compile(r"spiffe://([^/]+)/(?:.*/)?peer/[^/]+")


class _Pattern:
    """A host name or a URI with a gap for the name."""

    def __init__(self, text: str):
        self._kind = "URI" if ":" in text else "DNS"
        parts = _PATTERN.fullmatch(text if self._kind == "URI" else text.lower())
        if not parts:
            raise ConchError(
                f"TLS: names: {text!r}: write {{peer}} or {{program}} once, in place of the name, "
                "as in {peer}.example.org"
            )
        before, role, after = parts.groups()
        self.is_peer = role == "peer"
        # a.staging.example.org is not in {peer}.example.org.
        in_host = before.count("/") == 2 if self._kind == "URI" else bool(before or after)
        name = r"[\w-]+" if in_host else r"[\w-][\w.-]*"
        self._matcher = re.compile(re.escape(before) + name + re.escape(after), re.ASCII)

    def matches(self, kind: str, name: str) -> bool:
        text = name if kind == "URI" else name.lower()
        return kind == self._kind and bool(self._matcher.fullmatch(text))


class Names:
    """By default, a peer has one SPIFFE ID, of any trust domain, that ends in /peer/NAME."""

    def __init__(self, patterns: str | None = None, domains: str | None = None):
        if patterns and domains:
            raise ConchError("TLS: give names or domain; write the trust domain into the patterns")
        self._patterns = [_Pattern(text) for text in _items(patterns)]
        self._domains = [d.lower().removeprefix("spiffe://").rstrip("/") for d in _items(domains)]

    def objection(self, certificate: dict[str, Any]) -> str | None:
        """Return why a verified certificate is not that of a peer, or None if it is."""
        names: list[tuple[str, str]] = certificate.get("subjectAltName", [])
        if self._is_peer(names):
            return None
        whose = ", ".join(name for kind, name in names if kind in ("URI", "DNS")) or "no name"
        domains = f" in {', '.join(self._domains)}" if self._domains else ""
        return f"the certificate there is for {whose}, not for a peer{domains}"

    def _is_peer(self, names: list[tuple[str, str]]) -> bool:
        for pattern in self._patterns:
            if any(pattern.matches(kind, name) for kind, name in names):
                return pattern.is_peer
        ids = [name for kind, name in names if kind == "URI" and name.startswith("spiffe:")]
        if self._patterns or len(ids) != 1 or not (peer := _PEER_ID.fullmatch(ids[0])):
            return False
        return not self._domains or peer[1].lower() in self._domains


def _items(text: str | None) -> list[str]:
    return SEPARATOR.split(text.strip())[::2] if text else []
