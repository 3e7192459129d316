"""The imports and the pickles of released programs. released.py has made the fixture with 0.12."""

import asyncio
import importlib
import inspect
import io
import json
import pickle
import typing
from pathlib import Path

import pytest
import released
from peers import output

import conch
from conch._wire._credential import Foreign, Refused

RELEASE = json.loads((Path(__file__).parent / "testdata/0.12.json").read_text())
PICKLES = {name: text.encode("latin-1") for name, text in RELEASE["pickles"].items()}
VALUES = released.values()


def test_released_names_import():
    for qualified in RELEASE["exports"].split():
        module, _, name = qualified.rpartition(".")
        assert hasattr(importlib.import_module(module), name), qualified
        assert qualified in released.exports()


@pytest.mark.parametrize("kind", VALUES)
def test_released_values_load(kind):
    loaded = pickle.loads(PICKLES[kind])
    assert loaded == VALUES[kind]
    assert repr(loaded) == repr(VALUES[kind])  # Some fields are not compared.


def test_released_errors_load():
    errors = pickle.loads(PICKLES["errors"])
    assert len(errors) == 19
    for error in errors:
        assert (type(error), str(error)) == (getattr(conch, type(error).__name__), "why")


@pytest.mark.parametrize(
    "name", ["conch._credential\nRefused", "conch._link\nForbidden", "conch._waiting\nInterrupted"]
)
def test_errors_of_private_subclasses_keep_their_names(name):
    kind = pickle.loads(f"c{name}\n.".encode())
    assert issubclass(kind, conch.ConchError)
    assert name.encode() in pickle.dumps(kind("why"), 0)


def test_a_foreign_certificate_is_pickled_as_the_released_refusal():
    loaded = pickle.loads(pickle.dumps(Foreign("why")))
    assert (type(loaded), str(loaded)) == (Refused, "why")


def test_released_clients_take_locks(local, name, tmp_path, monkeypatch):
    (tmp_path / "peer.sock").symlink_to(local.addr["a"].removeprefix("unix:"))
    monkeypatch.chdir(tmp_path)

    async def take():
        async with pickle.loads(PICKLES["AsyncConch"]) as client, client.lock(name) as hold:
            return hold.token

    with pickle.loads(PICKLES["Conch"]) as client, client.lock(name) as hold:
        first = hold.token
    assert asyncio.run(take()) > first

    reservation = pickle.loads(PICKLES["Reservation"])
    reservation.acquire("1m")
    assert reservation.release()


def test_a_pickle_loads_before_the_package_is_imported():
    code = "import pickle, sys; print(pickle.loads(sys.argv[1].encode()))"
    assert output(code, RELEASE["pickles"]["Pruned"]) == f"{VALUES['Pruned']}\n"


def test_classes_load_from_their_modules_before_0_12():
    settings = pickle.loads(b"cconch._settings\nSettings\n.")
    assert pickle.loads(b"cconch._client\nSettings\n.") is settings
    assert pickle.loads(b"cconch._tenure\nAsked\n.") is conch.Asked


def modules_named_in(data):
    """Return the modules that the loading of a pickle asks for."""
    modules = set()

    class Unpickler(pickle.Unpickler):
        def find_class(self, module, name):
            modules.add(module)
            return super().find_class(module, name)

    Unpickler(io.BytesIO(data)).load()
    return modules


def test_new_pickles_name_the_released_modules():
    for kind, value in {**VALUES, **released.clients(), "errors": released.errors()}.items():
        assert modules_named_in(pickle.dumps(value, 0)) == modules_named_in(PICKLES[kind]), kind


def test_annotations_resolve_under_the_released_module_names():
    assert typing.get_type_hints(conch.Jobs)["jobs"] == list[conch.Job]


def test_public_classes_show_their_source():
    for name in conch.__all__:
        kind = getattr(conch, name)
        if inspect.isclass(kind):
            assert f"class {kind.__name__}" in inspect.getsource(kind)
