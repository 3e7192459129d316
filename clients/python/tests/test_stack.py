"""A frame that cannot be inspected fails no lock."""

import types

import pytest
from kinds import each_kind

from conch import _arguments, _stack


def compiled(_depth):
    """A frame as Nuitka makes them for Python 3.9 and 3.10."""
    code = types.SimpleNamespace(co_code=b"", co_names=())
    return types.SimpleNamespace(f_code=code, f_lasti=-1, f_globals={}, f_back=None)


def forbidden(_depth):
    raise RuntimeError("an audit hook refuses sys._getframe")


@pytest.fixture(params=[compiled, forbidden], autouse=True)
def opaque_frames(request, monkeypatch):
    monkeypatch.setattr(_stack, "sys", types.SimpleNamespace(_getframe=request.param))


@each_kind
def test_a_block_runs_without_frames(one, name):
    with one.lock(name) as hold:
        assert hold.left() > 0
    assert hold.left() == 0


def test_a_warning_needs_no_frames():
    with pytest.warns(RuntimeWarning, match="odd"):
        _arguments.warn("an odd argument")
