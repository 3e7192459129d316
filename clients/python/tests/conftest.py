"""Fixtures. The peers are those of $CONCH_BINARY, or else of a binary that is built here."""

import concurrent.futures
import contextlib
import logging
import os
import subprocess
import tempfile
import uuid

import pytest
from kinds import Kind, Local
from peers import ROOT, Cluster
from proxy import Proxy

import conch
from conch._thread import _habits
from conch._wire import _link, _mux

BINARY = os.environ.get("CONCH_BINARY")
DEEP = os.environ.get("CONCH_TESTS") == "deep"
SLOW = DEEP or os.environ.get("CONCH_TESTS") == "all"
for variable in [name for name in os.environ if name.startswith("CONCH_")]:
    del os.environ[variable]


@pytest.fixture(scope="session")
def binary(tmp_path_factory):
    if BINARY:
        return BINARY
    path = tmp_path_factory.mktemp("bin") / "conch"
    subprocess.run(["go", "build", "-o", path, "./cmd/conch"], cwd=ROOT, check=True)
    return path


@contextlib.contextmanager
def running(binary, names, *flags, make=Cluster):
    with tempfile.TemporaryDirectory() as directory:  # The path of a socket must be short.
        cluster = make(binary, directory, names, flags)
        try:
            cluster.start(*names)
            yield cluster
        finally:
            cluster.close()


@pytest.fixture(scope="session")
def three(binary):
    """Three peers that all tests share. Their leases are so long that no lock is freed by one."""
    with running(binary, "abc", "--ttl", "60s") as cluster:
        yield cluster


@pytest.fixture(scope="session")
def local(binary):
    with running(binary, "a", "--ttl", "60s", make=Local) as cluster:
        yield cluster


@pytest.fixture
def kind(request, monkeypatch):
    """The kind of hold. It is plain unless the test has the mark each_kind."""
    name = getattr(request, "param", "plain")
    kind = Kind(name, request.getfixturevalue("three" if name == "plain" else "local"))
    if name != "plain":
        kind.make_default(monkeypatch)
    return kind


@pytest.fixture
def cluster(kind):
    return kind.cluster


@pytest.fixture
def cleanup():
    with contextlib.ExitStack() as stack:
        yield stack


@pytest.fixture
def new_cluster(binary, cleanup):
    """Start peers that the test may stop."""
    return lambda names, *flags: cleanup.enter_context(running(binary, names, *flags))


@pytest.fixture
def connect(cleanup):
    return lambda *args, **options: cleanup.enter_context(conch.Conch(*args, **options))


@pytest.fixture
def one(cluster, connect):
    return connect(cluster.addr["a"])


@pytest.fixture
def other(cluster, connect):
    return connect(cluster.addr["b"])


@pytest.fixture
def new_proxy(cleanup):
    return lambda *to, **options: cleanup.enter_context(contextlib.closing(Proxy(*to, **options)))


@pytest.fixture
def proxy(cluster, new_proxy):
    return new_proxy(cluster.tcp["a"])


@pytest.fixture
def name():
    """The name of a lock that no other test uses."""
    return "lock-" + uuid.uuid4().hex[:8]


@pytest.fixture
def background():
    """Call a function in another thread, and return its future."""
    pool = concurrent.futures.ThreadPoolExecutor(32)
    yield pool.submit
    pool.shutdown(wait=False)


@pytest.fixture(autouse=True)
def no_earlier_warnings():
    _habits._warned.clear()
    _link._next_probe.clear()


def pytest_generate_tests(metafunc):
    if mark := metafunc.definition.get_closest_marker("transports"):
        metafunc.parametrize("transport", mark.args, indirect=True)


@pytest.fixture(autouse=True)
def transport(request, monkeypatch):
    """Frames, unless the mark transports names others. For HTTP, peers refuse the upgrade."""
    name = getattr(request, "param", "frames")
    if name == "http":
        monkeypatch.setattr(_mux, "PROTOCOL", "conch-json/0")
        monkeypatch.setattr(_habits, "warn_of_http", lambda addr, log: None)
    return name


@pytest.fixture(autouse=True)
def no_bugs_in_the_background(caplog):
    yield
    records = caplog.get_records("call") + caplog.records
    assert [r.getMessage() for r in records if r.levelno >= logging.ERROR] == []
