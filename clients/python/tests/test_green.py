"""Programs that gevent or eventlet has patched."""

import importlib.util

import pytest
from peers import SOON, output
from test_credentials import founded

PATCHES = {
    "gevent": "import gevent as green, gevent.monkey; gevent.monkey.patch_all()\n"
    "join = lambda greenlet: greenlet.get()\n",
    "eventlet": "import eventlet as green; green.monkey_patch()\n"
    "join = lambda greenlet: greenlet.wait()\n",
}
# The libraries warn if ssl is imported before they patch it, as gunicorn --preload does.
START = """
import os, sys, warnings
from time import sleep as block
warnings.simplefilter("ignore")
addr, name = sys.argv[1:]
"""


@pytest.fixture(params=PATCHES)
def patch(request):
    if not importlib.util.find_spec(request.param):
        pytest.skip(f"{request.param} is not installed")
    return PATCHES[request.param]


@pytest.fixture
def run(patch, cluster, name):
    start = START + patch + "import conch\n"
    return lambda code: output(start + code, cluster.addr["a"], name).split()


@pytest.fixture(scope="module")
def remote(binary):
    with founded(binary, "a") as cluster:
        yield cluster.tcp["a"].replace("127.0.0.1", "localhost"), cluster.invite("--client", "web")


@pytest.mark.parametrize(
    "steps",
    ["patch make", "make patch", "make use patch", "patch make use fork", "make use fork patch"],
)
def test_greenlets_take_turns_over_tls(patch, remote, name, steps):
    parts = {
        "patch": patch,
        "make": "import conch; client = conch.Conch(addr, lazy=True)\n",
        "use": "client.lock(name).release()\n",
        "fork": "if pid := os.fork(): os._exit(bool(os.waitpid(pid, 0)[1]))\nsignal.alarm(60)\n",
    }
    code = """
import asyncio
count = 0
def add():
    global count
    with client.lock(name):
        seen = count
        green.sleep(0.001)
        count = seen + 1
    return asyncio._get_running_loop()
print(set(map(join, [green.spawn(add) for _ in range(20)])), count)
"""
    code = START + "".join(parts[step] for step in steps.split()) + code
    assert output(code, remote[0], name, CONCH_CREDENTIAL=remote[1]) == "{None} 20\n"


def test_a_holder_that_never_yields_keeps_its_lock(run):
    code = """
with conch.Conch(addr, ttl=2).lock(name) as hold:
    block(hold.left() + 0.5)
    print(hold.left() > 0)
"""
    assert run(code) == ["True"]


def test_a_greenlet_that_stops_waiting_leaves_no_request(run):
    code = f"""
client = conch.Conch(addr)
with client.lock(name):
    waiter = green.spawn(client.lock, name)
    try:
        with green.Timeout(0.2): client.lock(name)
    except green.Timeout: print("timeout")
    waiter.kill()
with client.lock(name, wait={SOON}): print("free")
"""
    assert run(code) == ["timeout", "free"]


def test_a_signal_handler_in_the_hub_can_close_the_client(run):
    code = """
client = conch.Conch(addr)
hold = client.lock(name)
signal.signal(signal.SIGALRM, lambda *_: client.close())
signal.setitimer(signal.ITIMER_REAL, 0.2)
print(hold.wait(60))
"""
    assert run(code) == ["True"]


def test_a_wait_needs_no_free_descriptor(run):
    code = """
import contextlib, resource
hold = conch.Conch(addr).lock(name)
resource.setrlimit(resource.RLIMIT_NOFILE, (64, 64))
with contextlib.suppress(OSError):
    while True: os.dup(0)
print(hold.wait(0.01))
"""
    assert run(code) == ["False"]


def test_long_leases_and_detached_locks(patch, remote, name):
    code = """
import conch
client = conch.Conch(addr)
def follow():
    detached = client.reservation(name)
    detached.acquire(600)
    with client.lock(name, owner=detached.owner) as step:
        return step.note().decode(), detached.release()
with client.lock(name, lease=12) as hold:
    follower, first = green.spawn(follow), hold.end_ns
    hold.set_note(b"first")
    while hold.end_ns == first:  # The renewal needs no greenlet.
        block(0.01)
print(*join(follower))
"""
    addr, credential = remote
    assert output(START + patch + code, addr, name, CONCH_CREDENTIAL=credential) == "first True\n"
