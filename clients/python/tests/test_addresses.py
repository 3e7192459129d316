"""Addresses, and what answers at them."""

import asyncio
import json
import os
import socket

import pytest
from peers import LONG

import conch
from conch._wire import _address, _cluster

pytestmark = pytest.mark.transports("frames", "http")


@pytest.mark.parametrize(
    ("text", "addrs"),
    [
        ("a:1, b.example:2,[::1]:3,a:1", ["a:1", "b.example:2", "[::1]:3"]),
        ("unix:/x,y/s,unix:/z,h:1", ["unix:/x,y/s", "unix:/z", "h:1"]),
    ],
)
def test_lists(text, addrs):
    assert _address.split(text) == addrs


@pytest.mark.parametrize("addr", ["here", "unix:", "a:0", "a:1,", "/s.sock", "http://a:1", "::1"])
def test_bad_addresses(addr):
    with pytest.raises(conch.ConchError, match="write HOST:PORT or unix:PATH"):
        conch.Conch(addr)


def test_the_default_address(monkeypatch, tmp_path):
    file, own = tmp_path / "addr", tmp_path / "conch" / "conch.sock"
    monkeypatch.setattr(_address, "ADDR_FILE", file)
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path))
    assert conch.default_addr() == f"unix:{own}"
    file.write_text("")
    with pytest.raises(conch.ConchError, match="write one line"):
        conch.default_addr()
    file.write_text("a:1\r\n", encoding="utf-16")
    assert conch.default_addr() == "a:1"
    own.parent.mkdir()
    monkeypatch.chdir(own.parent)
    with socket.socket(socket.AF_UNIX) as peer:
        peer.bind(own.name)
    with pytest.raises(conch.ConchError, match="two peers could be meant"):
        conch.default_addr()
    file.write_text(f"unix:{own}")
    assert conch.default_addr() == f"unix:{own}"
    monkeypatch.setenv("CONCH_ADDR", "b:2")
    assert conch.default_addr() == "b:2"


def test_the_own_peer_is_found_in_every_environment(monkeypatch, tmp_path):
    session, home = tmp_path / "s.sock", tmp_path / ".conch" / socket.gethostname().lower()
    monkeypatch.setattr(_address, "ADDR_FILE", tmp_path / "addr")
    monkeypatch.setattr(_address, "_session_socket", lambda: str(session))
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("XDG_RUNTIME_DIR", f"/run/user/{_address._user()}")
    assert conch.default_addr() == f"unix:{session}"
    home.mkdir(parents=True)
    assert conch.default_addr() == f"unix:{home}/conch.sock"
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path))
    assert conch.default_addr() == f"unix:{session}"
    (home / "state.db").touch()
    assert conch.default_addr() == f"unix:{home}/conch.sock"
    monkeypatch.chdir(tmp_path)
    with socket.socket(socket.AF_UNIX) as peer:
        peer.bind(session.name)
    with pytest.raises(conch.ConchError, match="two peers could be meant"):
        conch.default_addr()


@pytest.mark.parametrize(
    ("machine", "addr", "found"),
    [
        ("a" * 32, "127.0.0.1:7400", True),
        ("b" * 32, "127.0.0.1:7400", False),
        ("a" * 32, "192.0.2.1:7400", False),
        ("a" * 32, "localhost:7400", False),
    ],
)
def test_the_state_is_found_under_an_earlier_host_name(monkeypatch, tmp_path, machine, addr, found):
    monkeypatch.setattr(_address, "ADDR_FILE", tmp_path / "addr")
    monkeypatch.setattr(_address, "MACHINE_ID_FILE", tmp_path / "id")
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path))
    (tmp_path / "id").write_text(machine + "\n")
    old = tmp_path / ".conch" / "earlier-name"
    old.mkdir(parents=True)
    (old / "state.db").touch()
    keys = {"machine": "3f7b707a69fcf5af5843bdd203a0ed39", "addr": addr}  # the hash of the first ID
    (old / "member.json").write_text(json.dumps(keys))
    assert (conch.default_addr() == f"unix:{old}/conch.sock") == found


def test_a_local_cluster_does_not_stand_in_for_a_member(monkeypatch, tmp_path):
    monkeypatch.setattr(_address, "ADDR_FILE", tmp_path / "addr")
    monkeypatch.setattr(_address, "_machine_id", lambda: "id")
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path))
    for name, addr, found in [("dev", "127.0.0.1:7400", True), ("old", "192.0.2.1:7400", False)]:
        directory = tmp_path / ".conch" / name
        directory.mkdir(parents=True)
        (directory / "state.db").touch()
        keys = {"state": "joined", "machine": "id", "addr": addr, "local": name == "dev"}
        (directory / "member.json").write_text(json.dumps(keys))
        assert (conch.default_addr() == f"unix:{tmp_path}/.conch/dev/conch.sock") == found


def test_a_client_that_starts_before_init(monkeypatch, tmp_path):
    monkeypatch.setattr(_address, "ADDR_FILE", tmp_path / "addr")
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path))
    early = _cluster.Cluster([conch.default_addr()], None, follows=True)
    home = tmp_path / ".conch" / socket.gethostname().lower()
    assert [t.addr for t in asyncio.run(early.targets())] == [f"unix:{tmp_path}/conch/conch.sock"]
    home.mkdir(parents=True)
    (home / "state.db").touch()
    assert [t.addr for t in asyncio.run(early.targets())] == [f"unix:{home}/conch.sock"]


def test_a_removed_machine_is_told_so(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "member.json").write_text('{"state": "removed"}')
    with pytest.raises(conch.NoPeer, match="was removed"):
        conch.Conch("unix:conch.sock")


def test_a_waiting_peer_gives_its_reason(monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "waiting.json").write_text('{"reason": "no address"}')
    with pytest.raises(conch.NoPeer, match="waiting to start: no address"):
        conch.Conch("unix:conch.sock")
    os.utime("waiting.json", (0, 0))
    with pytest.raises(conch.NoPeer, match="start one"):
        conch.Conch("unix:conch.sock")


def test_a_local_cluster_is_found_without_a_machine_id(monkeypatch, tmp_path):
    monkeypatch.setattr(_address, "ADDR_FILE", tmp_path / "addr")
    monkeypatch.setattr(_address, "MACHINE_ID_FILE", tmp_path / "machine-id")
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path))

    def found_after(host, keys):
        directory = tmp_path / ".conch" / host
        directory.mkdir(parents=True, exist_ok=True)
        (directory / "state.db").touch()
        (directory / "member.json").write_text(keys)
        return conch.default_addr() == f"unix:{tmp_path}/.conch/old.test/conch.sock"

    assert not found_after("old.test", '{"state": "joined"}')
    assert not found_after("old.test", '{"state": "removed", "local": true}')
    assert not found_after("old.test", '{"state": "joined", "local": true, "machine": "other"}')
    assert found_after("old.test", '{"state": "joined", "local": true}')
    assert found_after("older.test", '{"state": "removed"}')
    assert not found_after("older.test", '{"state": "joined"}')


def test_no_peer(tmp_path):
    with pytest.raises(conch.NoPeer, match=r"no peer answers at unix:.*/a: .*/b: ") as caught:
        conch.Conch([f"unix:{tmp_path}/a", f"unix:{tmp_path}/b"])
    assert caught.value.code is None


@pytest.mark.parametrize("answer", [(200, {}), (200, []), (502, "bad gateway"), (500, {}), None])
def test_something_else_answers(proxy, answer):
    proxy.rules["*"] = lambda call: answer
    with pytest.raises(conch.NoPeer, match=proxy.addr):
        conch.Conch(proxy.addr)


def test_addresses_that_are_dead_or_silent_are_passed(cluster, proxy, connect, tmp_path):
    proxy.rules["*"] = proxy.hang
    client = connect([f"unix:{tmp_path}/none", proxy.addr, cluster.addr["c"]])
    assert client.session.endswith(".c")


def test_addresses_of_two_clusters(cluster, new_cluster, proxy, connect, name, monkeypatch):
    monkeypatch.setattr("conch._wire._cluster._SURVEY_TIME", 30)
    stranger = new_cluster("abc")
    with pytest.raises(conch.OtherCluster, match="give only addresses of one cluster"):
        conch.Conch([cluster.addr["a"], stranger.addr["b"]])

    # A stranger that was down at the start is recognized when it is needed.
    stranger.signal("b", 15)
    stranger.processes["b"].wait()
    client = connect([proxy.addr, stranger.addr["b"]], ttl=3)
    stranger.start("b")
    proxy.rules["*"] = lambda call: None
    with pytest.raises(conch.OtherCluster):
        client.lock(name, LONG)


@pytest.mark.parametrize(("name", "may_be_ours"), [("conch", True), ("other", False)])
def test_cluster_that_got_its_id_unseen(name, may_be_ours):
    cluster = _cluster.Cluster(["a:1", "d:1"], None)
    cluster.admit(
        _cluster.Member("a:1", {"cluster": "conch", "self": {"name": "a", "voter": True}})
    )
    roll = {"cluster": name, "clusterId": "7", "self": {"name": "d", "voter": True}}
    with pytest.raises(conch.OtherCluster) as error:
        cluster.admit(_cluster.Member("d:1", roll))
    assert ("restart this program" in str(error.value)) == may_be_ours


def test_clients_of_a_credential_spread():
    addrs = ["unix:/b", "unix:/c", "unix:/a"]

    def orders(cluster):
        return {tuple(target.addr for target in cluster()._list()) for _ in range(200)}

    def learned():
        cluster, told = _cluster.Cluster(["x:1"], None, learns=True), ["a:1", "b:1", "c:1"]
        assert cluster.learn(told) and not cluster.learn(told)
        cluster._ips = dict.fromkeys(told, ["127.0.0.1"])
        return cluster

    assert len(orders(lambda: _cluster.Cluster(addrs, None, learns=True))) == 6
    assert len(orders(learned)) == 6
    assert orders(lambda: _cluster.Cluster(addrs, None)) == {tuple(addrs)}


def test_list_with_line_breaks_and_spaces():
    text = "\ufeffunix:/my dir/s\r\n\r\nunix:/t a:1 , b:1,\n"
    assert _address.split(text) == ["unix:/my dir/s", "unix:/t", "a:1", "b:1"]


def test_long_host_name(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    parent, host = (tmp_path / ("p" * 40)).relative_to(tmp_path), "h" * 63
    assert _address._host_dir(parent, host) == parent / "98918cd4"  # as in Go
    (parent / host).mkdir(parents=True)
    (parent / host / "state.db").touch()
    assert _address._host_dir(parent, host) == parent / host
