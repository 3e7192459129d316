"""Inspects the caller's frames. That only improves messages and cleanups, so it never fails.

The frames of a compiled program may have no bytecode, and an audit hook may refuse any access.
"""

from __future__ import annotations

import contextlib
import dis
import sys
from collections.abc import Iterator
from types import FrameType


def stack() -> Iterator[FrameType]:
    """Yield the frames from the caller's outwards, as far as they can be inspected."""
    with contextlib.suppress(Exception):
        frame: FrameType | None = sys._getframe(1)
        while frame:
            yield frame
            frame = frame.f_back


def is_foreign(frame: FrameType) -> bool:
    """Report whether a frame runs code from outside this package and its folders."""
    package = frame.f_globals.get("__package__")
    return not f"{package}.".startswith(f"{__package__}.")


def may_enter_by_name(frame: FrameType) -> bool:
    """Report whether a frame may be calling __enter__ itself, and not through a with statement."""
    with contextlib.suppress(Exception):
        code = frame.f_code
        previous, current = (dis.opname[code.co_code[frame.f_lasti - back]] for back in (2, 0))
        # From Python 3.14 on, a with statement loads the method and makes an ordinary call.
        at_with = current.endswith("_WITH") or previous == "LOAD_SPECIAL"
        names = code.co_names + code.co_consts  # From Python 3.15 on, ExitStack passes a string.
        return not at_with and not {"__enter__", "__aenter__"}.isdisjoint(names)
    return True
