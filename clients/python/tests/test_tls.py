"""Certificates and rules."""

import asyncio
import contextlib
import shutil
import socket
import ssl
import subprocess
import threading

import pytest
from conftest import running

import conch
from conch._wire._names import Names

pytestmark = pytest.mark.transports("frames", "http")

RULES = '[[rule]]\nwho = "program:billing"\nlocks = "invoice-*"\nmay = "take"\n'
RULES += '[[rule]]\nwho = "anyone"\nlocks = "*"\nmay = "see"\n'


@pytest.fixture(scope="module")
def certs(binary, tmp_path_factory):
    directory = tmp_path_factory.mktemp("certs")
    for command in "init", "issue a", "issue billing --program":
        for where in directory, directory / "other":
            line = [binary, "tls", *command.split(), "--dir", where]
            subprocess.run(line, check=True, capture_output=True)
    (directory / "rules.toml").write_text(RULES)
    return directory


@pytest.fixture(scope="module")
def addr(binary, certs):
    flags = "--tls-cert", f"{certs}/a.pem", "--rules", f"{certs}/rules.toml"
    with running(binary, "a", *flags) as cluster:
        yield cluster.tcp["a"]


def test_a_program_proves_its_name(addr, certs, connect):
    client = connect(addr, tls=conch.TLS(certs / "billing.pem", domain="conch"))
    with client.lock("invoice-7") as hold:
        hold.set_note(b"x" * 4096)
        assert next(client.watch_leader("invoice-7")).token == hold.token
    with pytest.raises(conch.Denied, match="billing"):
        client.lock("backup")


def test_the_files_of_a_kubernetes_secret(addr, certs, tmp_path, connect, monkeypatch):
    for old, new in (
        ("billing.pem", "tls.crt"),
        ("billing-key.pem", "tls.key"),
        ("ca.pem", "ca.crt"),
    ):
        text = (certs / old).read_text().replace("\n", "\r\n")
        (tmp_path / new).write_bytes(text.encode("utf-8-sig"))
    monkeypatch.setenv("CONCH_TLS_CERT", str(tmp_path / "tls.crt"))
    monkeypatch.setattr("conch._wire._address.is_remote", lambda addr: True)
    connect(addr).lock("invoice-8").release()


def test_a_context_of_the_program(addr, certs, connect):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.load_verify_locations(certs / "ca.pem")
    context.load_cert_chain(certs / "billing.pem", certs / "billing-key.pem")
    connect(addr, tls=context).lock("invoice-9").release()
    context.verify_mode = ssl.CERT_NONE
    with pytest.raises(ValueError, match="trusts anybody"):
        conch.Conch(addr, tls=context)


@pytest.mark.parametrize("secure", [True, False])
def test_a_peer_without_room_has_answered(certs, cleanup, secure):
    server = cleanup.enter_context(socket.create_server(("127.0.0.1", 0)))
    server.settimeout(0.1)
    done = threading.Event()

    def refuse():
        while not done.is_set():
            with contextlib.suppress(OSError), server.accept()[0] as connection:
                connection.sendall(b"\x15\x03\x03\x00\x02\x02\x5a")
                connection.shutdown(socket.SHUT_WR)
                while connection.recv(4096):
                    pass

    thread = threading.Thread(target=refuse)
    thread.start()
    cleanup.callback(thread.join)
    cleanup.callback(done.set)
    tls = conch.TLS(certs / "billing.pem") if secure else None
    with pytest.raises(conch.TooMany, match="too many open files") as caught:
        conch.Conch(f"127.0.0.1:{server.getsockname()[1]}", tls=tls)
    assert isinstance(caught.value, conch.NoPeer)


def test_strangers_are_refused(addr, certs):
    with pytest.raises(conch.NoPeer, match="certificate verify failed"):
        conch.Conch(addr, tls=conch.TLS(certs / "billing.pem", ca=certs / "other/ca.pem"))
    with pytest.raises(conch.NoPeer):
        conch.Conch(addr, tls=conch.TLS(certs / "other/billing.pem", ca=certs / "ca.pem"))
    with pytest.raises(conch.NoPeer, match="not for a peer in example.org"):
        conch.Conch(addr, tls=conch.TLS(certs / "billing.pem", domain="example.org"))


@pytest.mark.parametrize(
    ("kind", "name", "patterns", "is_peer"),
    [
        ("URI", "spiffe://conch/peer/a", None, True),
        ("URI", "spiffe://example.org/ns/x/peer/a", None, True),
        ("URI", "spiffe://conch/program/peer", None, False),
        ("URI", "spiffe://peer/a", None, False),
        ("DNS", "a.example.org", None, False),
        ("DNS", "A.example.org", "{peer}.example.org", True),
        ("DNS", "a.staging.example.org", "{peer}.example.org", False),
        ("DNS", "job-1.example.org", "job-{program}.example.org, {peer}.example.org", False),
        ("URI", "spiffe://conch/peer/a", "{peer}.example.org", False),
        ("URI", "spiffe://example.org/sa/a.b", "spiffe://example.org/sa/{peer}", True),
    ],
)
def test_who_is_a_peer(kind, name, patterns, is_peer):
    assert (Names(patterns).objection({"subjectAltName": [(kind, name)]}) is None) == is_peer


def test_renewed_files_are_used(addr, certs, tmp_path):
    for file in "billing.pem", "billing-key.pem":
        shutil.copy(certs / "other" / file, tmp_path)
    client = conch.AsyncConch(addr, tls=conch.TLS(tmp_path / "billing.pem", ca=certs / "ca.pem"))

    async def lock():
        async with client.lock("invoice-10", wait=0):
            pass

    for file in "billing.pem", "billing-key.pem":
        with pytest.raises(conch.NoPeer):
            asyncio.run(lock())
        shutil.copy(certs / file, tmp_path)
    asyncio.run(lock())


@pytest.mark.parametrize(
    ("files", "text"),
    [
        ({"cert": "missing.pem"}, "No such file.*missing.pem"),
        ({"cert": "billing.pem", "key": "a-key.pem"}, "not a certificate and its key"),
        ({"cert": "billing.pem", "ca": "rules.toml"}, "no certificate of an authority"),
    ],
)
def test_bad_files(addr, certs, files, text):
    with pytest.raises(conch.ConchError, match=text):
        conch.Conch(addr, tls=conch.TLS(**{key: certs / file for key, file in files.items()}))


def test_a_python_without_tls_1_3_says_so(addr, certs, monkeypatch):
    monkeypatch.setattr(ssl, "HAS_TLSv1_3", False)
    with pytest.raises(conch.ConchError, match="needs TLS 1.3"):
        conch.Conch(addr, tls=conch.TLS(certs / "billing.pem"))
