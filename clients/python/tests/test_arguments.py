"""Arguments in the forms in which people pass them, and errors for the wrong ones."""

import base64
import datetime
import socket
from collections import UserString
from datetime import timedelta
from zoneinfo import ZoneInfo

import pytest
from peers import claim_address, until

import conch
from conch import _arguments
from conch._wire import _link


@pytest.mark.parametrize("wait", [-1, True])
def test_a_wait_as_in_threading(one, name, wait):
    with pytest.warns(RuntimeWarning, match=f"wait={wait} means") as caught:
        one.lock(name, wait).release()
    assert caught[0].filename == __file__


def test_an_empty_address(cluster, connect, monkeypatch):
    monkeypatch.setenv("CONCH_ADDR", cluster.addr["a"])
    with pytest.warns(RuntimeWarning, match="addr is empty"):
        assert connect("").addr == cluster.addr["a"]


def test_durations(cluster, connect, name):
    peers = connect(cluster.addr["a"], ttl=timedelta(minutes=1))
    assert peers.ttl == 60
    with peers.lock(name, wait=timedelta(seconds=30)) as hold:
        assert hold.note(wait=timedelta(seconds=30)) == b""
        assert not hold.wait(timedelta(0))
    with connect(cluster.addr["a"], ttl="1m").lock(name, wait="10m") as hold:
        assert hold.conch.ttl == 60
        assert hold.note(wait="30s") == b""
        assert not hold.wait("1ms")
    with pytest.raises(TypeError, match="wait=b'10m': give seconds"):
        peers.lock(name, wait=b"10m")


def test_durations_as_text():
    for text, seconds in {"0": 0, "1.5": 1.5, "500ms": 0.5, "1m30s": 90, "1d.5h": 88200}.items():
        assert _arguments.seconds("lease", text) == seconds
    for text in "", "m", "5min", "5 m", "5M", "1m30", "1,5h", "1.2.3s", "-5m", "nan", "5m\n":
        with pytest.raises(ValueError, match=r'lease=.*such as "500ms"'):
            _arguments.seconds("lease", text)


@pytest.mark.parametrize(
    ("arguments", "as_text"),
    [
        ({"once": datetime.date(2026, 12, 24)}, {"once": "2026-12-24"}),
        ({"every": 300 * 86400}, {"every": "300d"}),
        (
            {"every": "month", "zone": ZoneInfo("Asia/Tokyo"), "at": datetime.time(3, 30)},
            {"every": "month", "zone": "Asia/Tokyo", "at": "03:30"},
        ),
        (
            {"every": "month", "zone": datetime.timezone.utc, "at": 3600},
            {"every": "month", "zone": "UTC", "at": "01:00"},
        ),
    ],
)
def test_forms_of_a_job(one, name, arguments, as_text):
    with one.lock(name, **arguments):
        pass
    with pytest.raises(conch.Done):
        one.lock(name, **as_text)


def test_a_wrong_type_is_named(cluster, one, name):
    def check(call, arguments, **given):
        for argument in arguments.split():
            for value in (17.5, b"x") if argument in "name once key label zone" else (object(),):
                with pytest.raises((TypeError, ValueError), match=f"^{argument}[ =]"):
                    call(**{**given, argument: value})

    check(one.lock, "name wait label slots once every schedule lease owner", name=name)
    check(one.lock, "take", name=name, slots=3)
    check(one.lock, "label zone grace attempts hung_after", name=name, schedule="@daily")
    check(one.pause_job, "name length reason wait", name=name)
    check(one.jobs, "prefix")
    check(one.prune, "prefix reason", prefix=name, notes=True)
    check(lambda **given: one.reservation(**given).release(), "name owner label", name=name)
    check(conch.Conch, "addr ttl label tls credential", addr=cluster.tcp["a"])
    for call in one.history, one.leader, one.resume_job:
        check(call, "name")
    with one.lock(name) as hold:
        check(hold.set_note, "note")
        check(hold.complete, "key")
        check(hold.downgrade, "slots take")


def test_loose_types_that_work(one, name):
    for arguments in {"label": None}, {"slots": "3", "take": 2.0}, {"shared": 1, "slots": None}:
        one.lock(name, **arguments).release()
    with one.lock(name) as hold:
        assert not hold.done(17)


def test_a_share_with_an_exponent(one, name):
    with one.lock(name, slots="2e0", take="10e-1"), one.lock(name, slots=2, wait=30):
        with pytest.raises(conch.NotAcquired):
            one.lock(name, slots=2, wait=0)
    with pytest.raises(TypeError, match="^slots must be an int"):
        one.lock(name, slots="25e-1")


def test_an_address_as_a_user_string(cluster, connect, name):
    with connect([UserString(cluster.addr["a"])]).lock(name) as hold:
        assert hold.token > 0


def test_a_zone_without_a_name(one, name):
    with pytest.raises(ValueError, match="has no name"):
        one.lock(name, every="day", zone=datetime.timezone(timedelta(hours=1)))


def test_the_admin_port(new_cluster, cleanup):
    address = claim_address(cleanup)
    host, port = address.split(":")
    new_cluster("a", "--admin", address)

    def listens():
        with socket.socket() as probe:
            return probe.connect_ex((host, int(port))) == 0

    until(listens)
    with pytest.raises(conch.NoPeer, match="not the client port") as caught:
        conch.Conch(address)
    assert "upgrade" not in str(caught.value)


def test_the_detail_of_an_error():
    # It has a long reason, and fields of a later version.
    failure = (
        b"\x0a\x0cNOT_ACQUIRED\x1a\x80\x01" + b"x" * 128 + b"\x30\x81\x01\x3dabcd\x2a\x05TAKEN"
    )

    def decode(data):
        value = base64.b64encode(data).decode().rstrip("=")
        detail = {"type": "conch.v1.Failure", "value": value, "debug": {"name": "LOST"}}
        return _link._decode({"code": "deadline_exceeded", "details": [detail]})

    assert (type(decode(failure)), decode(failure).name) == (conch.Taken, "NOT_ACQUIRED")
    assert (type(decode(failure[:-1])), decode(failure[:-1]).name) == (conch.NotAcquired, None)
