"""The recipes with which docs/python.md begins. test_package.py runs that of a leader."""

import re
from concurrent.futures import ThreadPoolExecutor

import pytest
from peers import ROOT

import conch
from conch.testing import local_peer


def recipe(function, peers, **names):
    """Return the function that the page defines, with the names that it uses."""
    page = (ROOT / "docs/python.md").read_text()
    program = {"conch": conch, "peers": peers, **names}
    exec(re.search(rf"```python\n(def {function}\(.*?)```", page, re.S)[1], program)
    return program[function]


@pytest.fixture
def client(binary):
    with local_peer(binary), conch.Conch() as peers:
        yield peers


def test_a_migration_runs_once_for_each_version(client):
    runs = []
    migrate_once = recipe("migrate_once", client, migrate=lambda v, token: runs.append(v))

    def start(version):
        migrate_once(version)
        assert version in runs

    with ThreadPoolExecutor(6) as replicas:
        list(replicas.map(start, ["42", "43"] * 3))
    assert sorted(runs) == ["42", "43"]


def test_a_failed_migration_runs_again(client):
    def fail(version, token):
        raise LookupError(version)

    for _ in range(2):
        with pytest.raises(LookupError):
            recipe("migrate_once", client, migrate=fail)("42")


def test_a_request_gets_503_while_its_lock_is_taken(client):
    charged = []
    view = recipe("charge_view", client, charge=lambda customer, token: charged.append(customer))
    with conch.Conch() as other, other.lock("customer/7"):
        assert view(7)[1] == 503
    assert view(8)[1] == 200
    assert charged == [8]


def test_a_request_gets_503_without_a_peer():
    with conch.Conch("unix:no-such-socket", lazy=True) as peers:
        assert recipe("charge_view", peers)(7)[1] == 503
