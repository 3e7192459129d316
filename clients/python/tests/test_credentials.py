"""Clients with a credential, in clusters that pin keys."""

import contextlib
import json
import os
import signal
import socket
import subprocess
import tempfile
import warnings
from typing import Any

import pytest
from peers import LONG, ROOT, Cluster, until

import conch
from conch._wire import _credential

pytestmark = pytest.mark.transports("frames", "http")


class Invited(Cluster):
    """Peers of a cluster from conch init. The first of them must run when another one joins."""

    def __init__(self, binary, directory, names):
        super().__init__(binary, directory, names, ())
        self.first = names[0]

    def spawn(self, *names):
        for name in names:
            flags = ["--name", name, "--dir", self.dir / name, "--advertise", self.listen[name]]
            flags += ["--socket", self.dir / f"{name}.sock", "--serve", self.tcp[name]]
            null = subprocess.DEVNULL
            if name != self.first:
                flags += ["--invitation-file", self._invitation()]
            elif name not in self.processes:
                init = [self.binary, "init", "--no-start", "--ttl", "3s", *flags]
                subprocess.run(init, stdin=null, stdout=null, check=True)
            command = [self.binary, "peer", *flags]
            self.processes[name] = subprocess.Popen(command, stdin=null, stdout=null)

    def _invitation(self):
        path = self.dir / "invitation"
        if not path.exists():
            path.write_text(self.invite("--reusable", at=self.first))
        return path

    def invite(self, *args, at="a"):
        result = self.run("invite", *args, at=at)
        expected = "may fail while one machine is down"  # It is due in a cluster of one machine.
        unexpected = [line for line in result.stderr.splitlines() if expected not in line]
        assert (result.returncode, unexpected) == (0, [])
        return result.stdout

    def voters(self):
        members = json.loads(self.run("voters", "--json").stdout)["members"]
        return [member["name"] for member in members if member["voter"]]


@contextlib.contextmanager
def founded(binary, names):
    with tempfile.TemporaryDirectory() as directory:
        cluster = Invited(binary, directory, names)
        try:
            cluster.start(names[0])
            yield cluster
        finally:
            cluster.close()


@pytest.fixture(scope="module")
def single(binary):
    with founded(binary, "a") as cluster:
        yield cluster


@pytest.fixture(scope="module")
def credential(single):
    return single.invite("--client", "billing")


def test_the_ways_to_give_a_credential(single, credential, connect, monkeypatch, tmp_path):
    client = connect(credential=credential)
    client.lock("x").release()
    assert client.addr == single.tcp["a"]
    key = credential.split(".")[4]
    assert key not in repr(client) + repr(vars(client))

    monkeypatch.setenv("CONCH_ADDR", f"unix:{tmp_path}/none.sock")
    monkeypatch.setenv("CONCH_CREDENTIAL", credential)
    connect().lock("x").release()
    assert connect(single.addr["a"]).addr == single.addr["a"]

    (tmp_path / "credential").write_text(credential)
    monkeypatch.setenv("CONCH_CREDENTIAL_FILE", str(tmp_path / "credential"))
    with pytest.raises(conch.ConchError, match="both"):
        connect()
    monkeypatch.delenv("CONCH_CREDENTIAL")
    connect().lock("x").release()


def test_the_forms_that_go_reads(single, credential):
    text = credential.strip()
    forms = json.loads((ROOT / "internal/access/secret/testdata/forms.json").read_text())
    for name, form in forms.items():
        given = form.replace("{1}", text[:6]).replace("{2}", text[6:72]).replace("{3}", text[72:])
        assert _credential.extract(given) == text, name
    with pytest.raises(conch.ConchError, match="several"):
        _credential.extract(credential + single.invite("--client", "other"))


def test_variables_that_no_shell_has_read(credential, connect, monkeypatch, tmp_path):
    (tmp_path / "credential").write_text(credential, encoding="utf-16")
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("CONCH_CREDENTIAL", str(tmp_path / "credential"))
    with pytest.raises(conch.ConchError, match="goes into CONCH_CREDENTIAL_FILE"):
        connect()
    monkeypatch.setenv("CONCH_CREDENTIAL", f'"{credential}"')
    connect().lock("x").release()
    monkeypatch.setenv("CONCH_CREDENTIAL", "")
    monkeypatch.setenv("CONCH_CREDENTIAL_FILE", '"~/credential"')
    with warnings.catch_warnings():
        warnings.simplefilter("error", RuntimeWarning)
        connect().lock("x").release()


@pytest.mark.parametrize("name", ["CONCH_CREDENTIAL", "CONCH_CREDENTIAL_FILE"])
def test_an_empty_variable_gets_a_warning(single, connect, monkeypatch, name):
    monkeypatch.setenv("CONCH_ADDR", single.addr["a"])
    monkeypatch.setenv(name, "")
    with pytest.warns(RuntimeWarning, match=f"{name} is empty"):
        connect()


def test_the_key_is_in_no_file_afterwards(credential, connect, monkeypatch, tmp_path):
    monkeypatch.delattr(os, "memfd_create", raising=False)
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    connect(credential=credential).lock("x").release()
    assert list(tmp_path.iterdir()) == []


def test_a_bad_credential_is_named_but_not_shown(credential, monkeypatch):
    for arguments, cause in (
        ({"credential": credential[:-20]}, "truncated"),
        ({"credential": credential[:50] + "é" + credential[51:]}, "damaged"),
        ({"credential": credential[5:]}, "not a client credential"),
        ({"credential": credential, "tls": conch.TLS("a.pem")}, "only one"),
        ({"credential": " \n"}, "empty"),
        ({"credential": "conch-invite-" + credential[100:200]}, "it is an invitation"),
        ({"addr": credential}, "as an address"),
    ):
        with pytest.raises(conch.ConchError, match=cause) as caught:
            conch.Conch(**arguments)
        assert credential[100:120] not in str(caught.value)
    monkeypatch.setenv("CONCH_CREDENTIAL_FILE", credential)
    with pytest.raises(conch.ConchError, match="^[^.]*name of a file[^.]*$"):
        conch.Conch()


def test_a_long_host_name_is_no_secret(credential):
    for addr in (
        "conch-client-nlb-0123456789abcdef.elb.ap-southeast-2.example.invalid:7420",
        "conch-client-NLB-0123456789ABCDEF.elb.ap-southeast-2.example.invalid:7420",
        "conch-client-1.conch-client.billing-production.svc.cluster.example.invalid:7420",
        "conch-invite-nlb-0123456789abcdef.elb.ap-southeast-2.example.invalid:7420",
    ):
        assert not conch._wire._secret.is_in(addr)
        assert conch._wire._secret.is_in(f"{addr},{credential[:70]}")


def test_a_remote_client_is_not_told_to_start_a_peer(credential):
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        with pytest.raises(conch.NoPeer, match="connection refused; check that the peer runs"):
            conch.Conch(f"127.0.0.1:{closed.getsockname()[1]}", credential=credential)


def test_the_peers_port_does_not_blame_the_credential(single):
    credential = single.invite("--client", "astray")
    with pytest.raises(conch.NoPeer, match="among themselves.*7420"):
        conch.Conch(single.listen["a"], credential=credential)


def test_a_revoked_credential_ends_holds_and_waits(single, connect, background):
    credential = single.invite("--client", "gone")
    client, other = connect(credential=credential), connect(single.addr["a"])
    hold, blocker = client.lock("held"), other.lock("wanted")
    waiter = background(client.lock, "wanted")
    single.await_waiters("wanted", 1)
    single.invite("--revoke", "gone")
    with pytest.raises(conch.Denied, match="revoked"):
        waiter.result(LONG)
    with other.lock("held", LONG), pytest.raises(conch.Lost):
        hold.check()
    for refused in lambda: client.lock("x"), lambda: conch.Conch(credential=credential):
        with pytest.raises(conch.Denied, match="revoked.*conch invite --client"):
            refused()
    blocker.release()


def test_a_refusal_by_a_peer_that_is_behind_is_not_final(binary: str, connect: Any) -> None:
    with founded(binary, "abc") as cluster:

        def kill(name: str) -> None:
            cluster.processes[name].kill()
            cluster.processes[name].wait()

        def is_refused() -> bool:
            with pytest.raises((conch.Denied, conch.NoPeer)) as caught:
                conch.Conch(cluster.tcp["c"], credential=credential)
            return caught.type is not conch.NoPeer

        cluster.start("b", "c")
        until(lambda: cluster.voters() == ["a", "b", "c"])
        kill("c")
        credential = cluster.invite("--client", "billing")
        client = connect(f"{cluster.tcp['a']},{cluster.tcp['c']}", credential=credential)
        kill("a")
        kill("b")
        cluster.spawn("c")
        until(is_refused)
        with pytest.raises((conch.NoPeer, conch.NotAcquired)):
            client.lock("x", 2)
        cluster.spawn("a", "b")
        client.lock("x", LONG).release()


def test_a_limited_hold_outlives_the_peers_in_its_credential(binary, credential, connect):
    with founded(binary, "abc") as cluster:
        with pytest.raises(conch.Denied, match="not of the cluster that issued"):
            conch.Conch(cluster.tcp["a"], credential=credential)
        limited = cluster.invite("--client", "billing", "--rights", "take", "--locks", "x*")
        client = connect(credential=limited, eager=True)
        assert client.addr == cluster.tcp["a"]
        cluster.start("b", "c")
        until(lambda: cluster.voters() == ["a", "b", "c"])
        hold = client.lock("x")
        before = hold.end_ns
        until(lambda: hold.end_ns > before + 10**8)  # That keep-alive has all addresses.
        cluster.signal("a", signal.SIGTERM)
        until(lambda: client.session.endswith(("b", "c")))
        hold.set_note(b"moved")
        hold.release()
        with pytest.raises(conch.Denied, match='credential of program:billing.*take lock "y"'):
            client.lock("y")
