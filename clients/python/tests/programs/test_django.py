"""Django under gunicorn. `.ci/deep programs` runs these tests."""

import os
import socket
import subprocess
import sys
import urllib.request
from pathlib import Path

import pytest
from conftest import DEEP
from peers import LONG, SOURCE
from test_credentials import founded

import conch

pytestmark = pytest.mark.skipif(not DEEP, reason="it needs CONCH_TESTS=deep")

PATH = os.pathsep.join([str(SOURCE), str(Path(__file__).parent)])
# Each can serve at least three requests at a time.
WORKERS = {
    "prefork": ["--workers=3"],
    "threads": ["--workers=2", "--threads=4"],
    "gevent": ["--workers=1", "--worker-class=gevent"],
}


@pytest.mark.parametrize("site", ["application", "connected()"])
@pytest.mark.parametrize("preload", [[], ["--preload"]], ids=["", "preload"])
@pytest.mark.parametrize("workers", WORKERS)
def test_orders_get_distinct_numbers(binary, cleanup, background, tmp_path, workers, preload, site):
    cluster = cleanup.enter_context(founded(binary, "a"))
    env = {**os.environ, "PYTHONPATH": PATH, "CONCH_CREDENTIAL": cluster.invite("--client", "web")}
    with socket.create_server(("127.0.0.1", 0)) as listener:
        fd, port = listener.fileno(), listener.getsockname()[1]
        line = [sys.executable, "-m", "gunicorn", f"--bind=fd://{fd}", *WORKERS[workers], *preload]
        server = subprocess.Popen([*line, f"shop:{site}"], cwd=tmp_path, env=env, pass_fds=[fd])
    cleanup.callback(server.wait, LONG)
    cleanup.callback(server.terminate)
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def get(view):
        with direct.open(f"http://127.0.0.1:{port}/{view}", timeout=LONG) as response:
            return int(response.read())

    with conch.Conch(cluster.addr["a"]) as client, client.lock("orders"):
        orders = [background(get, "order") for _ in range(2)]
        cluster.await_waiters("orders", 2)
        assert get("count") == 0  # The waiting requests do not block this one.
    orders += [background(get, "order") for _ in range(28)]
    assert sorted(order.result() for order in orders) == list(range(1, 31))
    assert get("count") == 30


def test_the_site_passes_its_check_without_a_peer_or_a_credential(tmp_path):
    env = {**os.environ, "PYTHONPATH": PATH, "CONCH_CREDENTIAL_FILE": "missing"}
    code = "import shop, django.core.management as m; m.call_command('check')"
    subprocess.run([sys.executable, "-c", code], cwd=tmp_path, env=env, check=True)
