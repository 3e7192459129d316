"""Reads arguments in the forms in which people pass them."""

from __future__ import annotations

import datetime
import math
import sys
import warnings
from typing import Union

from ._clock import now

Duration = Union[float, datetime.timedelta]


def warn(message: str) -> None:
    """Warn about an argument, at the line of the program that has passed it."""
    level, frame = 1, sys._getframe()
    while frame.f_back and frame.f_globals.get("__package__") == __package__:
        level, frame = level + 1, frame.f_back
    warnings.warn(message, RuntimeWarning, stacklevel=level)


def seconds(name: str, value: Duration) -> float:
    """Return the seconds of a duration."""
    if isinstance(value, datetime.timedelta):
        return value.total_seconds()
    try:
        if math.isnan(value):
            raise ValueError(f"{name} is not a number")
    except TypeError:
        raise TypeError(f"{name}={value!r}: give seconds or a timedelta") from None
    return float(value)


def wait_time(wait: Duration) -> float:
    """Return the seconds to wait, and warn about values that mean something else in threading."""
    time = seconds("wait", wait)
    if wait is True:
        warn("wait=True means 1 second; omit wait to use the default")
    elif time < 0:
        warn(f"wait={wait!r} means 'do not wait', unlike in threading; omit wait, or use wait=0")
    return time


def end_of_wait(wait: Duration | None) -> float:
    """Return when a wait that begins now is over. None means never."""
    return math.inf if wait is None else now() + wait_time(wait)


def key(value: str | datetime.date) -> str:
    """Return the key of a run. That of a date is the same as from `date +%F`."""
    return value.isoformat() if isinstance(value, datetime.date) else value


def zone_name(zone: str | datetime.tzinfo | None) -> str | None:
    """Return the name that a time zone has in the IANA database."""
    if not isinstance(zone, datetime.tzinfo):
        return zone
    if zone == datetime.timezone.utc:
        return "UTC"
    name = getattr(zone, "key", None) or getattr(zone, "zone", None)  # zoneinfo or pytz
    if not isinstance(name, str):
        raise ValueError(f'zone={zone!r} has no name: give one such as ZoneInfo("Europe/Berlin")')
    return name
