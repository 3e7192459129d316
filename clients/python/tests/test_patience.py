"""Short outages at the start and the end of a run with a long lease."""

import base64
import contextlib
import logging
import queue
import threading

import pytest
from peers import LONG, SOON, until
from test_credentials import founded
from test_reservations import HOUR, SHORTEST, assert_free, assert_taken, await_renewal

import conch
from conch._client import _patience
from conch._features import _long_lease
from conch._wire import _address, _http


@pytest.fixture(scope="module")
def site(binary):
    with founded(binary, "a") as cluster:
        yield cluster


@pytest.fixture
def proxy(site, new_proxy):
    return new_proxy(site.addr["a"])


@pytest.fixture
def one(proxy, connect):
    return connect(proxy.addr)


@pytest.fixture
def other(site, connect):
    return connect(site.addr["a"])


def refuse(call):
    """A rule: the voters' disks are full."""
    detail = {"type": "conch.v1.Failure", "value": base64.b64encode(b"\n\nNOTES_FULL").decode()}
    return 429, {"code": "resource_exhausted", "message": "no room", "details": [detail]}


def refuse_but_store(call):
    call.forward()
    return refuse(call)


@pytest.mark.parametrize("rule", [refuse, refuse_but_store])
def test_a_run_outlasts_refused_writes(one, proxy, name, rule, caplog):
    for result in "Fail", "Complete":
        proxy.once("Acquire", refuse)
        for method in "Begin", "Reserve", result:
            proxy.once(method, rule)
        with contextlib.suppress(OSError), one.lock(name, once="k", attempts=2, lease=HOUR):
            if result == "Fail":
                raise OSError("no paper")
        assert len(proxy.seen(result)) == 2
    with pytest.raises(conch.Done):
        one.lock(name, once="k")
    assert not caplog.messages


@pytest.mark.parametrize("method", ["Acquire", "Begin", "Reserve", "Complete"])
def test_patience_ends(one, proxy, name, monkeypatch, method):
    monkeypatch.setattr(_patience, "SHORT_OUTAGE", 1)
    proxy.rules[method] = refuse
    with pytest.raises(conch.ConchError, match="no room"), one.lock(name, once="k", lease=HOUR):
        pass
    assert len(proxy.seen(method)) > 1
    assert len({call.fields["token"] for call in proxy.seen("Begin")}) <= 1  # one attempt


def test_a_start_that_has_waited_keeps_its_attempt(one, proxy, name, monkeypatch):
    monkeypatch.setattr(_patience, "SHORT_OUTAGE", 1)
    proxy.once("Acquire", lambda call: (proxy.closing.wait(1), call.forward())[1])
    proxy.once("Reserve", refuse)
    one.lock(name, once="k", attempts=1, lease=HOUR).release()


def test_tries_and_other_holds_have_no_patience(one, proxy, name):
    one.reservation(name + "step", "build").acquire(HOUR)
    kinds = {"plain": {}, "try": {"lease": HOUR, "wait": 0}, "step": {"owner": "build"}}
    for kind, options in kinds.items():
        proxy.once("Begin", refuse)
        with pytest.raises(conch.ConchError, match="no room"):
            one.lock(name + kind, once="k", **options)


def test_a_release_goes_on_after_its_warning(one, other, proxy, name, monkeypatch, caplog):
    monkeypatch.setattr(_long_lease, "RELEASE_TIME", 0.1)
    monkeypatch.setattr(_long_lease, "WARN_TIME", LONG)
    hold = one.lock(name, lease=HOUR)
    proxy.rules["Reserve"] = refuse
    hold.release()
    assert "may stay taken" in caplog.text
    assert_taken(other, name)
    proxy.rules.clear()
    assert_free(other, name)


def test_close_warns_once_of_each_lease(one, proxy, name, monkeypatch, caplog):
    monkeypatch.setattr(_long_lease, "RELEASE_TIME", 0.1)
    monkeypatch.setattr(_long_lease, "WARN_TIME", LONG)
    holds = [one.lock(name + n, lease=HOUR) for n in "12"]
    proxy.rules["Reserve"] = refuse
    holds[0].release()
    one.close()
    assert [text.split("'")[1] for text in caplog.messages] == [hold.lock for hold in holds]


def test_an_unread_warning_delays_no_renewal(one, proxy, name, cleanup):
    logged, read = queue.Queue(), threading.Event()

    def block(record):
        logged.put(record.getMessage())
        read.wait(LONG)

    logging.getLogger("conch").addFilter(block)
    cleanup.callback(logging.getLogger("conch").removeFilter, block)
    with one.lock(name, lease=SHORTEST) as hold:
        proxy.once("Reserve", refuse)
        await_renewal(hold)
        assert logged.empty()
        proxy.rules["Reserve"] = refuse
        assert "cannot renew the lease (no room)" in logged.get(timeout=LONG)
        proxy.rules.clear()
        await_renewal(hold)
        await_renewal(hold)
        assert logged.empty()
        read.set()
        assert "renewed again" in logged.get(timeout=SOON)


@pytest.mark.parametrize("where", [(_http.Connection, "open"), (_address, "read_text")])
def test_a_forbidden_peer_is_reported(connect, background, monkeypatch, tmp_path, caplog, where):
    def forbid(*_):
        raise PermissionError(13, "Permission denied")

    monkeypatch.setattr(*where, forbid)
    monkeypatch.setattr(_address, "_default_dir", lambda: None)
    monkeypatch.setattr(_address, "_own_socket", lambda: str(tmp_path / "s"))
    client = connect(f"unix:{tmp_path}/s", lazy=True)
    waiter = background(client.lock, "x", once="k", lease=HOUR)
    until(lambda: "group conch" in caplog.text)
    assert not waiter.done()
