"""An empty or unreadable setting never leads to the user's own peer."""

import re
import socket
import warnings

import pytest

import conch
from conch._wire import _address

VARIABLES = "CONCH_ADDR", "CONCH_CREDENTIAL", "CONCH_CREDENTIAL_FILE"


@pytest.fixture(autouse=True)
def without_a_peer(monkeypatch, tmp_path):
    monkeypatch.setattr(_address, "ADDR_FILE", tmp_path / "addr")
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path))
    for name in VARIABLES:
        monkeypatch.delenv(name, raising=False)


@pytest.mark.parametrize("make", [conch.Conch, conch.AsyncConch])
@pytest.mark.parametrize("name", VARIABLES)
def test_an_empty_variable_is_refused(monkeypatch, make, name):
    monkeypatch.setenv(name, "")
    with warnings.catch_warnings():
        warnings.simplefilter("error")
        with pytest.raises(conch.ConchError, match=re.escape(f"${name} is empty")):
            make()


@pytest.mark.parametrize(("name", "value"), [("addr", ""), ("addr", []), ("credential", "")])
def test_an_empty_argument_is_refused(name, value):
    with pytest.raises(conch.ConchError, match=f"{name} is empty.*pass None"):
        conch.Conch(**{name: value})


def test_a_lazy_client_raises_at_its_first_call(monkeypatch):
    monkeypatch.setenv("CONCH_CREDENTIAL", "")
    lazy = conch.Conch(lazy=True)
    with pytest.raises(conch.ConchError, match="CONCH_CREDENTIAL is empty"):
        lazy.lock("x", wait=0)


def test_an_unreadable_address_beside_the_service(monkeypatch, tmp_path):
    def forbidden(path):
        raise PermissionError(path)

    service, own = tmp_path / "service", tmp_path / "conch" / "conch.sock"
    monkeypatch.setattr(_address, "read_text", forbidden)
    monkeypatch.setattr(_address, "SERVICE_DIR", service)
    service.mkdir()
    assert conch.default_addr() == f"unix:{own}"  # No peer is there.

    own.parent.mkdir()
    monkeypatch.chdir(own.parent)
    with socket.socket(socket.AF_UNIX) as peer:
        peer.bind(own.name)
    with pytest.raises(conch.ConchError, match="two peers could be meant"):
        conch.default_addr()

    service.rmdir()  # The package is installed, but its service has never run.
    assert conch.default_addr() == f"unix:{own}"
