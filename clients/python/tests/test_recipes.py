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


def test_migrations_of_all_versions_take_turns(client):
    steps = []

    def start(version):
        def migrate(hold):
            with pytest.raises(conch.NotAcquired):
                other.lock("migrate", wait=0)
            steps.extend(range(len(steps) + 1, version + 1))

        def up_to_date():
            return len(steps) >= version

        recipe("migrate_at_start", client, up_to_date=up_to_date, migrate=migrate)()
        assert version in steps

    with conch.Conch() as other, ThreadPoolExecutor(6) as replicas:
        for _ in ("a new database", "the same one, recreated"):
            steps.clear()
            list(replicas.map(start, [1, 2] * 3))
            assert steps == [1, 2]


def test_a_failed_migration_runs_again(client):
    def fail(hold):
        raise LookupError

    for _ in range(2):
        with pytest.raises(LookupError):
            recipe("migrate_at_start", client, up_to_date=lambda: False, migrate=fail)()


def test_an_up_to_date_replica_needs_no_peer():
    recipe("migrate_at_start", None, up_to_date=lambda: True)()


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
