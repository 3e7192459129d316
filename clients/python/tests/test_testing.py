"""Lazy clients, and the peer for the tests of programs."""

import asyncio
import os
import pickle
import queue
import re
import subprocess
import sys
from pathlib import Path

import pytest
from peers import LONG, ROOT, SOURCE, is_taken

import conch
from conch.testing import local_peer


def test_a_lazy_client_needs_nothing_before_its_first_call(cluster, name, monkeypatch, tmp_path):
    monkeypatch.setenv("CONCH_CREDENTIAL_FILE", str(tmp_path / "missing"))
    with pytest.raises(conch.ConchError, match="missing"):
        conch.Conch()
    conch.Conch(lazy=True).close()
    with conch.Conch(lazy=True) as client:
        assert client.session is None
        with pytest.raises(conch.ConchError, match="missing"):
            client.lock(name)
        monkeypatch.delenv("CONCH_CREDENTIAL_FILE")
        monkeypatch.setenv("CONCH_ADDR", cluster.addr["a"])
        client.lock(name).release()
        monkeypatch.setenv("CONCH_ADDR", cluster.addr["b"])
        assert client.addr == cluster.addr["a"]


def test_a_lazy_client_reports_a_missing_peer_at_its_call(tmp_path):
    async def main():
        async with conch.AsyncConch(f"unix:{tmp_path}/s", lazy=True) as client:
            with pytest.raises(conch.NoPeer):
                await client.lock("x", wait=0)

    asyncio.run(main())
    with conch.Conch(f"unix:{tmp_path}/s", lazy=True) as client, pytest.raises(conch.NoPeer):
        client.lock("x", wait=0)


@pytest.mark.parametrize("lazy", [False, True])
def test_an_unused_client_can_be_sent_to_another_process(cluster, name, lazy):
    async def main():
        made = conch.AsyncConch(cluster.addr["a"], lazy=lazy)
        async with pickle.loads(pickle.dumps(made)) as client, client.lock(name, once="k") as hold:
            return hold.token

    assert asyncio.run(main()) > 0


def test_a_lazy_client_stays_closed(cluster, name):
    client = conch.Conch(cluster.addr["a"], lazy=True)
    client.close()
    with pytest.raises(conch.Closed):
        client.lock(name)


@pytest.mark.parametrize("unix", [True, False])
def test_local_peers_share_nothing_and_leave_nothing(binary, monkeypatch, unix):
    monkeypatch.setattr("conch.testing._HAS_UNIX_SOCKETS", unix)
    monkeypatch.setenv("CONCH_CREDENTIAL", "that of production")
    before = dict(os.environ)
    with local_peer(binary) as addr, conch.Conch() as first, first.lock("x", wait=LONG):
        assert first.addr == addr
        with local_peer(binary), conch.Conch() as second:
            second.lock("x", wait=LONG).release()
        assert subprocess.run([binary, "lock", "x", "--try", "--", "true"]).returncode == 73
    assert dict(os.environ) == before
    monkeypatch.delenv("CONCH_CREDENTIAL")
    with pytest.raises(conch.NoPeer):
        conch.Conch(addr)


def test_a_long_temporary_directory(binary, monkeypatch, tmp_path):
    (deep := tmp_path / ("d" * 120)).mkdir()
    monkeypatch.setattr("tempfile.tempdir", str(deep))
    with local_peer(binary) as addr:
        conch.Conch().close()
    assert not Path(addr.removeprefix("unix:")).parent.exists()


def test_a_peer_that_does_not_start_says_why(tmp_path):
    command = tmp_path / "conch"
    with pytest.raises(conch.ConchError, match="cannot find"), local_peer(command):
        pass
    command.write_text("#!/bin/sh\necho unknown flag >&2; exit 64")
    command.chmod(0o700)
    with pytest.raises(conch.ConchError, match="unknown flag"), local_peer(command):
        pass


def test_the_fixture_of_the_manual(binary, tmp_path):
    page = (ROOT / "docs/python.md").read_text()
    (tmp_path / "conftest.py").write_text(re.search(r"# conftest.py\n(.*?)```", page, re.S)[1])
    (tmp_path / "test_app.py").write_text(
        "import conch\npeers = conch.Conch(lazy=True)\n"
        "def test_it():\n    with peers.lock('x', wait=30) as hold: assert hold.token"
    )
    (tmp_path / "conch").symlink_to(binary)
    env = {**os.environ, "PATH": str(tmp_path), "PYTHONPATH": str(SOURCE)}
    subprocess.run([sys.executable, "-m", "pytest"], cwd=tmp_path, env=env, check=True)


def test_a_lazy_client_follows_each_local_peer(binary, cluster, name):
    peers, pinned = conch.Conch(lazy=True), conch.Conch(cluster.addr["a"], lazy=True)
    with pinned, local_peer(binary) as outer, peers.lock("x", LONG) as hold:
        for _ in range(2):
            with local_peer(binary) as inner:
                with peers.lock("x", LONG, once="k"):
                    assert (peers.addr, pinned.addr) == (inner, cluster.addr["a"])
                peers.close()
                kept = pinned.lock(name, LONG)
            assert kept.left()
            kept.release()
        assert peers.addr == outer and hold.left() and is_taken(peers, "x")


def test_a_client_from_an_earlier_test_follows_the_next_peer(binary):
    async def run_once(client):
        async with client.lock("x", LONG, once="k"):
            return client.addr

    with local_peer(binary) as first:
        client = conch.AsyncConch(lazy=True)
        assert asyncio.run(run_once(client)) == first
    with local_peer(binary) as second:
        assert asyncio.run(run_once(client)) == second


def test_the_end_of_a_local_peer_stops_the_leaders_of_lazy_clients(binary, background):
    peers, holds = conch.Conch(lazy=True), queue.Queue()
    with local_peer(binary):
        leading = background(peers.lead, "x", lambda hold: (holds.put(hold), hold.wait()))
        holds.get(timeout=LONG)
    with pytest.raises(conch.Closed):
        leading.result(LONG)
