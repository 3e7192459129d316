"""Gives what programs may pickle the same module name in every release.

A pickle names the module of each class and function. With these names, stored pickles load, and so
do this release's pickles in a program of 0.12 that shares a cache or a queue with it.
"""

import sys

from . import _client
from ._client._grant import Asked
from ._features._history import Reserved, Run
from ._features._leaders import Leader
from ._features._records import Crontab, History, Job, Jobs, Pause, Pruned
from ._thread._waiting import Interrupted
from ._wire._address import default_addr, process
from ._wire._credential import Refused
from ._wire._link import Forbidden
from ._wire._settings import Settings
from ._wire._tls import TLS

# The values under each name are all from one module.
_NAMES: dict[str, list[object]] = {
    "_address": [default_addr, process],
    "_credential": [Refused],
    "_grant": [Asked],
    "_history": [Reserved, Run],
    "_leaders": [Leader],
    "_link": [Forbidden],
    "_records": [Crontab, History, Job, Jobs, Pause, Pruned],
    "_settings": [Settings],
    "_tls": [TLS],
    "_waiting": [Interrupted],
}


def keep_module_names() -> None:
    """Make the modules importable under the names in pickles, and put those into new pickles."""
    for name, values in _NAMES.items():
        alias = f"{__package__}.{name}"
        sys.modules[alias] = sys.modules[values[0].__module__]
        for value in values:
            _set_module(value, alias)

    # Pickles of 0.3 look for Asked in _tenure, and those up to 0.11 for Settings in _client.
    sys.modules[f"{__package__}._tenure"] = sys.modules[Asked.__module__]
    vars(_client)["Settings"] = Settings


def _set_module(value: object, module: str) -> None:
    """Set __module__, but keep the line number for inspect.getsource, which Python 3.13 deletes."""
    line = vars(value).get("__firstlineno__")
    value.__module__ = module
    if line:
        value.__firstlineno__ = line  # type: ignore[attr-defined]
