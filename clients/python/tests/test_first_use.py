"""The first calls of a process. They need fresh interpreters, because pytest imports much."""

import importlib.util

import pytest
from peers import output
from test_credentials import founded

START = """
import asyncio, os, sys, threading, conch
addr, name = sys.argv[1:]
peers, tasks = conch.Conch(addr, lazy=True), conch.AsyncConch(addr, lazy=True)
tokens = set()
sys.setswitchinterval(1e-5)

def block():
    with peers.lock(name) as hold:
        tokens.add(hold.token)

async def task():
    async with tasks.lock(name) as hold:
        tokens.add(hold.token)

def together(work):
    barrier = threading.Barrier(4)
    threads = [threading.Thread(target=lambda: (barrier.wait(), work())) for _ in range(4)]
    for thread in threads: thread.start()
    for thread in threads: thread.join()
"""
FORK = "if pid := {}.fork(): os._exit(bool(os.waitpid(pid, 0)[1]))\nsignal.alarm(60)\n"
WAYS = {
    "threads": START + "together(block)",
    "asyncio": START + "together(lambda: asyncio.run(task()))",
    "gevent": "import gevent.monkey; gevent.monkey.patch_all()" + START + "together(block)",
    "fork": START + FORK.format("os") + "together(block)",
}


@pytest.mark.parametrize("way", WAYS)
def test_first_calls_together(cluster, name, way):
    if way == "gevent" and not importlib.util.find_spec(way):
        pytest.skip("gevent is not installed")
    for _ in range(3):
        assert output(WAYS[way] + "\nprint(len(tokens))", cluster.addr["a"], name) == "4\n"


def test_threads_notice_a_fork_in_c_together(cluster, name):
    code = """
from conch._thread import _loop
make, all_have_noticed, found = _loop._Thread, threading.Barrier(4), set()
_loop._Thread = lambda: (all_have_noticed.wait(), make())[1]
together(lambda: found.add(_loop._own()))
together(block)
print(len(found), len(tokens))
"""
    fork = "import ctypes\n" + FORK.format("ctypes.PyDLL(None)")
    assert output(START + fork + code, cluster.addr["a"], name) == "1 4\n"


def test_no_call_imports_a_module(binary, name):
    code = """
before = set(sys.modules)
block()
asyncio.run(task())
with peers.lock(name, schedule="@daily", lease="5m") as hold:
    hold.set_note(b"x")
peers.pause_job(name), peers.jobs(), peers.history(name), peers.leader(name), peers.close()
print(*set(sys.modules) - before)
"""
    with founded(binary, "a") as cluster:
        addr = cluster.tcp["a"].replace("127.0.0.1", "localhost")
        credential = cluster.invite("--client", "web")
        assert output(START + code, addr, name, CONCH_CREDENTIAL=credential) == "\n"
