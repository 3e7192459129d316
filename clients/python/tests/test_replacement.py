"""A running client reads its credential file again after a refusal."""

import asyncio
import base64
import contextlib
import os
import queue
import ssl
import subprocess
import tempfile
import threading

import pytest
from peers import LONG, program, until
from test_credentials import Invited, founded

import conch
from conch._wire import _credential, _http, _link, _replacement, _tls

each_transport = pytest.mark.transports("frames", "http")


@pytest.fixture(scope="module")
def single(binary):
    with founded(binary, "a") as cluster:
        yield cluster


@pytest.fixture
def file(tmp_path, monkeypatch):
    path = tmp_path / "credential"
    monkeypatch.setenv("CONCH_CREDENTIAL_FILE", str(path))
    return path


def issue(cluster, file, name, *flags):
    """Put a new credential into the file, and return it."""
    text = cluster.invite("--client", name, *flags)
    file.write_text(text)
    return text


@contextlib.contextmanager
def revoking(text):
    """Wait for the peer to close a credential's connections, which may be after it has answered."""
    with conch.Conch(credential=text) as witness:
        yield
        until(witness._client.why_disconnected, "the peer closes the connections")


def revoke(cluster, text):
    line = [cluster.binary, "invite", "--revoke", "-", "--addr", cluster.addr["a"]]
    with revoking(text):
        subprocess.run(line, input=text, text=True, check=True, capture_output=True)


def await_new_session(client, hold, session):
    """Wait until the hold is renewed in another session."""
    until(lambda: client.session != session)
    before = hold.end_ns
    until(lambda: hold.check() or hold.end_ns > before + 10**9)


@each_transport
def test_holds_waiters_and_watches_outlast_a_replacement(single, file, connect, background, name):
    old = issue(single, file, name)
    client, other = connect(eager=True), connect(single.addr["a"])
    hold, blocker = client.lock(name), other.lock(name + "-wanted")
    waiter = background(client.lock, name + "-wanted")
    single.await_waiters(name + "-wanted", 1)
    leaders, watch = queue.Queue(), client.watch_leader(name + "-lead")
    assert next(watch) is None
    background(lambda: leaders.put(next(watch)))

    for _ in range(2):
        session, new = client.session, issue(single, file, name, "--rights", "take")
        revoke(single, old)
        assert client.leader(name + "-wanted").token == blocker.token

        # Between its two sessions, the hold is shown by no peer.
        await_new_session(client, hold, session)
        assert client.leader(name).token == hold.token
        old = new

    hold.release()
    blocker.release()
    waiter.result(LONG).release()
    with other.lock(name + "-lead") as lead:
        assert leaders.get(timeout=LONG).token == lead.token


def test_a_call_before_the_replacement_is_not_denied(single, file, name):
    # A client's search soon replaces the link, so only a bare link stays in this state.
    old = issue(single, file, name)
    credential = _credential.parse(old)
    credentials = _tls.Credentials.of(credential, str(file))
    address = credential.addrs[0]
    target = _http.Target(address, address.rpartition(":")[0])

    async def call_after_revocation():
        with contextlib.closing(_link.Link(target, credentials)) as link:
            await _replacement.Replacement(credentials).connect(link)
            await asyncio.to_thread(revoke, single, old)
            await link.call("Peers/Get", LONG)

    with pytest.raises(conch.NoPeer, match="revoked"):
        asyncio.run(call_after_revocation())


def test_the_file_is_read_only_after_a_refusal(single, file, connect, name):
    issue(single, file, name, "--rights", "take", "--locks", "shop/*")
    client = conch.Conch(lazy=True)
    assert client.addr  # The client has read the file, but has not connected.
    issue(single, file, name)
    with client, pytest.raises(conch.Denied, match='take lock "payroll"'):
        client.lock("payroll")


def test_a_credential_in_the_code_is_never_replaced(single, file, connect, name):
    old = issue(single, file, name)
    client = connect(credential=old)
    issue(single, file, name)
    revoke(single, old)
    with pytest.raises(conch.Denied, match="revoked"):
        client.lock(name, LONG)


@each_transport
def test_a_revoked_client_takes_no_other_name(single, file, connect, name):
    old = issue(single, file, name, "--rights", "take", "--locks", "guest/*")
    client = connect(eager=True)
    hold = client.lock("guest/" + name)
    issue(single, file, "ops")
    with revoking(old):
        single.invite("--revoke", name)
    with pytest.raises(conch.Denied, match=f"revoked.*is for ops, not for {name}"):
        client.lock("payroll", LONG)
    with connect(single.addr["a"]).lock("guest/" + name, LONG), pytest.raises(conch.Lost):
        hold.check()


def test_a_refusal_says_why_the_file_is_of_no_use(single, file, connect, name):
    old = issue(single, file, name)
    client = connect()

    def assert_refused(reason):
        def is_refused():
            with pytest.raises(conch.Denied, match="revoked") as caught:
                client.lock(name, LONG)
            return reason in str(caught.value)

        until(is_refused, reason)  # A round of the search may have begun before the change.

    revoked = issue(single, file, name)
    revoke(single, revoked)
    revoke(single, old)
    assert_refused("does not work either")
    file.write_text(revoked[:700])
    assert_refused("truncated")
    file.unlink()
    assert_refused("No such file")
    os.mkfifo(file)
    assert_refused("not a regular file")
    file.unlink()
    issue(single, file, name)
    client.lock(name, LONG).release()


def test_a_file_that_hangs_blocks_one_thread(single, file, connect, monkeypatch, name):
    old = issue(single, file, name)
    client, reads, thawed = connect(), [], threading.Event()
    monkeypatch.setattr(_replacement, "_READ_TIME", 0.05)
    monkeypatch.setattr(
        _replacement, "read_text", lambda path: (reads.append(path), thawed.wait(), old)[2]
    )
    revoke(single, old)
    try:
        for _ in range(3):
            with pytest.raises(conch.Denied, match="takes longer"):
                client.lock(name, LONG)
        assert until(lambda: reads) == [file]
    finally:
        thawed.set()


def test_a_trial_without_an_answer_is_no_refusal(single, file, connect, monkeypatch, name):
    old = issue(single, file, name)
    client, trials = connect(), []

    class Unlucky(_link.Link):
        async def call(self, *args):
            trials.append(args)
            if len(trials) == 1:
                raise conch.NoPeer("no peer answers")
            return await super().call(*args)

    monkeypatch.setattr(_replacement, "Link", Unlucky)
    issue(single, file, name)
    revoke(single, old)
    client.lock(name, LONG).release()
    assert len(trials) == 2


def test_a_new_ca_needs_a_known_cluster(binary, file, connect):
    with founded(binary, "a") as cluster:
        issue(cluster, file, "shop")
        client, unused = connect(), conch.Conch(lazy=True)
        assert unused.addr  # The client has read the file, but has not connected.
        cluster.invite("--revoke-all")
        issue(cluster, file, "shop")
        client.lock("x", LONG).release()
        with unused, pytest.raises(conch.Denied, match="may be for another cluster"):
            unused.lock("x", LONG)


def test_a_forked_child_knows_the_cluster(binary, file):
    code = """
import conch, os
client = conch.Conch()
if os.fork():
    os._exit(os.waitstatus_to_exitcode(os.wait()[1]))
print("forked")
input()
client.lock("x", 20).release()
print("locked")
"""
    with founded(binary, "a") as cluster:
        issue(cluster, file, "shop")
        with program(code) as process:
            assert process.stdout.readline() == "forked\n"
            cluster.invite("--revoke-all")
            issue(cluster, file, "shop")
            print(file=process.stdin, flush=True)
            assert process.stdout.readline() == "locked\n"


def test_a_proxys_certificate_replaces_nothing(single, file, monkeypatch, name):
    issue(single, file, name)
    client, real, shown = conch.Conch(lazy=True), _http.Connection.open, []
    assert client.addr  # The client has read the file, but has not connected.
    issue(single, file, name, "--rights", "see")

    async def restarting(*args):
        if not shown:
            shown.append(ssl.SSLCertVerificationError("self-signed certificate"))
            shown[0].verify_code = 18
            raise shown[0]
        return await real(*args)

    monkeypatch.setattr(_http.Connection, "open", restarting)
    with client:
        client.lock(name, LONG).release()
    assert shown


def test_another_cluster_at_the_address_is_not_used(binary, file, connect, monkeypatch):
    monkeypatch.setattr(_credential, "_DOUBT_TIME", 0)
    with founded(binary, "a") as first, tempfile.TemporaryDirectory() as directory:
        issue(first, file, "shop")
        client, second = connect(), Invited(binary, directory, "a")
        first.processes["a"].kill()
        first.processes["a"].wait()
        second.tcp = first.tcp
        try:
            second.start("a")
            issue(second, file, "shop")

            def is_refused():
                with pytest.raises(conch.Denied) as caught:
                    client.lock("x", LONG)
                return "may be for another cluster" in str(caught.value)

            until(is_refused)  # A round of the search may have read the old file.
        finally:
            second.close()


def test_the_name_in_a_certificate(single):
    name = "a" * 63
    text = single.invite("--client", name, "--rights", "take", "--locks", "spiffe://conch/*")
    cert = base64.urlsafe_b64decode(text.split(".")[3] + "==")
    assert _credential.name_in(cert) == name
    assert _credential.name_in(b"\x86\x1bspiffe://conch/program/shop" + cert) == ""
    assert _credential.name_in(cert.replace(b"/program/", b"/servers/")) == ""
