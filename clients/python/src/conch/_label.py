"""The default label and the machine, with which an operator can find the holder of a lock."""

from __future__ import annotations

import functools
import getpass
import os
import socket
import sys

_UNSET = ("python", "")  # The first is the default in the signatures of Conch and AsyncConch.
_MAX_LABEL = 200
_MAX_HOST = 64


def label_or_default(label: str) -> str:
    """Return the label or, if none was chosen, one like "deploy@web1 (process 4711, job.py)"."""
    return default_label() if label in _UNSET else label


def one_line(text: str) -> str:
    """Return a text as the peers show a label: trimmed, with spaces for what cannot be printed."""
    return "".join(c if c.isprintable() else " " for c in text).strip()


def host() -> str:
    """Return the name of this machine or container, which the peers show beside any label."""
    return _shorten(socket.gethostname(), _MAX_HOST)


def default_label() -> str:
    """Return the label of this process. A forked child has its own."""
    return _label_of(os.getpid())


@functools.lru_cache(maxsize=1)
def _label_of(pid: int) -> str:
    # The program's arguments are left out, because they may contain passwords.
    who = _shorten(f"{_user()}@{socket.gethostname()}", _MAX_LABEL * 3 // 4)
    return _shorten(f"{who} (process {pid}, {_program()}", _MAX_LABEL - 1) + ")"


def _user() -> str:
    try:
        return getpass.getuser()
    except (ImportError, KeyError, OSError):  # An account in a container often has no name.
        return str(os.getuid()) if hasattr(os, "getuid") else "unknown"


def _program() -> str:
    folder, name = os.path.split(sys.argv[0] if sys.argv else "")
    if name == "__main__.py":
        name = os.path.basename(folder)
    return "python" if name in ("", "-", "-c", "-m") else name


def _shorten(text: str, size: int) -> str:
    """Return at most size bytes of the text, without characters that cannot be printed."""
    printable = "".join(c if c.isprintable() else "?" for c in text)
    return printable.encode()[:size].decode(errors="ignore")
