"""Finds a credential in text as people pass it on, like the Go package internal/access/secret."""

from __future__ import annotations

import itertools
import re
from collections.abc import Callable

INVITATION, CREDENTIAL = "conch-invite-", "conch-client-"

_MAX_TEXT, _MAX_SECRET = 64 << 10, 16 << 10
# These are the characters of secrets. A dot stands alone, because it may also end a sentence.
_WORD = re.compile(r"[\w-]+|\.", re.ASCII)
_SHOWN = re.compile(rf"(?:{INVITATION}|{CREDENTIAL})(?:[\w.-](?:[\r\n][\s>]*)?){{52,}}", re.ASCII)
# A host name may begin like a secret. It has up to 253 bytes, 63 between two dots, and one line.
# A credential has a version, and then capitals.
_UNLIKE_HOST = re.compile(rf"{INVITATION}[^.]{{52}}|{CREDENTIAL}\d+\..*[A-Z]|.{{254}}|[\r\n]\W*\w")


def is_in(text: str) -> bool:
    """Report whether a text seems to contain a secret, so that it must not be shown."""
    return any(_UNLIKE_HOST.search(match) for match in _SHOWN.findall(text))


def find(text: str, prefix: str, whole: Callable[[str], bool]) -> list[str]:
    """Return the different secrets in a text that begin with a prefix.

    All characters that no secret has are dropped. A secret ends with the first word after which its
    checksum is right, which `whole` reports. If no secret is whole, the result is the first one
    with all that follows, so that its parser can say what is wrong.
    """
    words = _WORD.findall(text[:_MAX_TEXT])
    joined, ends = "".join(words), set(itertools.accumulate(map(len, words)))
    before, *parts = joined.split(prefix)
    if not parts:
        return [joined] if joined and prefix.startswith(joined) else []
    found: set[str] = set()
    start = len(before)
    for part in parts:
        candidate = prefix + part
        for n in range(len(prefix), min(len(candidate), _MAX_SECRET) + 1):
            if start + n in ends and whole(candidate[:n]):
                found.add(candidate[:n])
                break
        start += len(candidate)
    return sorted(found) or [prefix + parts[0]]
