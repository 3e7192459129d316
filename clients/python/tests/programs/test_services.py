"""The recipes of the manual under gunicorn and uvicorn. `.ci/deep programs` runs these tests."""

import os
import re
import socket
import subprocess
import sys
import urllib.error
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import pytest
from conftest import DEEP
from peers import LONG, ROOT, SOON, SOURCE, is_taken, until

pytestmark = pytest.mark.skipif(not DEEP, reason="it needs CONCH_TESTS=deep")

WSGI = """
from django.conf import settings
from django.core.wsgi import get_wsgi_application
settings.configure(ROOT_URLCONF=__name__, SECRET_KEY="test", TIME_ZONE="UTC")
urlpatterns, application = [], get_wsgi_application()
"""
# These jobs run until the test makes the file "finish".
JOB = """
import os, time
def send_reminders():
    open("started", "w").close()
    while not os.path.exists("finish"): time.sleep(0.01)
"""
ASYNC_JOB = """
import asyncio, os
async def send_reminders():
    open("started", "w").close()
    try: await asyncio.Event().wait()
    finally:
        while not os.path.exists("finish"): await asyncio.sleep(0.01)
"""
BILLING = """
def charge(customer, token):
    with open("charged", "a") as file: print(token, file=file)
"""


@pytest.fixture
def serve(cluster, cleanup, tmp_path):
    """Write the files of the manual and the given ones, and start a server with its socket."""

    def start(files, *command):
        (tmp_path / "shop").mkdir()
        page = (ROOT / "docs/python.md").read_text()
        for file, text in re.findall(r"```python\n# (\S+\.py)[^\n]*\n(.*?)```", page, re.S):
            files[file] = files.get(file, "") + text.replace("seconds=60", "seconds=0.1")
        # Before 0.93, FastAPI ignores the argument lifespan.
        files["main.py"] += "app.router.lifespan_context = lifespan\n"
        for file, text in files.items():
            (tmp_path / file).write_text(text)

        env = {**os.environ, "PYTHONPATH": str(SOURCE), "CONCH_ADDR": cluster.addr["a"]}
        with socket.create_server(("127.0.0.1", 0), backlog=128) as listener:
            fd, port = listener.fileno(), listener.getsockname()[1]
            line = [sys.executable, "-m", *(word.format(fd=fd) for word in command)]
            server = subprocess.Popen(line, cwd=tmp_path, env=env, pass_fds=[fd])
        cleanup.callback(server.wait, LONG)
        cleanup.callback(server.terminate)
        cleanup.callback((tmp_path / "finish").touch)
        return server, port

    return start


def check_handover(server, directory, other, lock):
    until((directory / "started").exists, "a job starts")
    server.terminate()
    with pytest.raises(subprocess.TimeoutExpired):
        server.wait(2)
    assert is_taken(other, lock)

    (directory / "finish").touch()
    other.lock(lock, SOON).release()
    server.wait(LONG)
    assert not is_taken(other, lock)


@pytest.mark.parametrize("flags", ["", "--threads=4 --preload", "--worker-class=gevent --preload"])
def test_gunicorn_hands_the_lead_over_after_its_job(serve, tmp_path, other, flags):
    command = "gunicorn", "--workers=2", "--bind=fd://{fd}", *flags.split(), "shop.wsgi"
    server, _ = serve({"shop/wsgi.py": WSGI, "shop/jobs.py": JOB}, *command)
    check_handover(server, tmp_path, other, "scheduler")


@pytest.fixture
def uvicorn(serve):
    files = {"shop/jobs.py": ASYNC_JOB, "shop/billing.py": BILLING}
    return serve(files, "uvicorn", "--fd={fd}", "--log-level=warning", "main:app")


def test_uvicorn_hands_the_lead_over_after_its_cleanup(uvicorn, tmp_path, other):
    check_handover(uvicorn[0], tmp_path, other, "reminders")


def test_fastapi_serves_more_waiters_than_it_has_threads(uvicorn, tmp_path, other):
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))

    def charge(customer):
        try:
            with direct.open(f"http://127.0.0.1:{uvicorn[1]}/charge/{customer}", b"", LONG):
                return 200
        except urllib.error.HTTPError as error:
            with error:
                return error.code

    with other.lock("customer/7"):
        assert (charge(7), charge(8)) == (503, 200)
    with ThreadPoolExecutor(100) as pool:
        codes = list(pool.map(charge, [9] * 100))
    tokens = [int(line) for line in (tmp_path / "charged").read_text().split()][1:]
    assert set(codes) <= {200, 503} and codes.count(200) == len(tokens) > 0
    assert tokens == sorted(set(tokens))
