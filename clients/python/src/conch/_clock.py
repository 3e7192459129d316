"""The clock of leases, and durations as the service writes them."""

from __future__ import annotations

import datetime
import math
import re
import sys
import time
from collections.abc import Iterator


def now_ns() -> int:
    """Read a clock that nobody steers and that counts the time for which the machine sleeps."""
    if sys.platform == "linux":
        # In this order, a pause between the readings gives a time that lies within the call.
        raw = time.clock_gettime_ns(time.CLOCK_MONOTONIC_RAW)
        awake = time.clock_gettime_ns(time.CLOCK_MONOTONIC)
        return raw - awake + time.clock_gettime_ns(time.CLOCK_BOOTTIME)
    elif sys.platform == "darwin":
        return time.clock_gettime_ns(time.CLOCK_MONOTONIC_RAW)
    else:
        return time.monotonic_ns()


def now() -> float:
    """Read the same clock in seconds."""
    return now_ns() / 1e9


def to_ns(seconds: float) -> int:
    """Convert a time for the failover machine."""
    return int(seconds * 1e9)


def format_duration(seconds: float) -> str | None:
    """Write a duration for a request. A negative one counts as zero, and infinity as none."""
    return None if seconds == math.inf else f"{max(0.0, seconds):.6f}s"


def parse_duration(text: str) -> float:
    """Return the seconds of a duration in an answer."""
    return float(text.removesuffix("s"))


def parse_time(text: str) -> datetime.datetime:
    """Return a timestamp in an answer."""
    # Before Python 3.11, fromisoformat reads neither nanoseconds nor Z.
    return datetime.datetime.fromisoformat(re.sub(r"(\.\d{6})\d*", r"\1", text)[:-1] + "+00:00")


def backoff(longest: float) -> Iterator[float]:
    """Yield the pauses between attempts, which double up to a limit."""
    pause = 0.02
    while True:
        yield min(pause, longest)
        pause = min(2 * pause, longest)
