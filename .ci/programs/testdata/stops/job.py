"""The Python programs of stops.sh: job.py ROLE ARG... calls the function ROLE."""

import multiprocessing
import os
import signal
import subprocess
import sys
import threading
import time
from pathlib import Path
from signal import SIGTERM

stops = []


def listen():
    signal.signal(SIGTERM, lambda *_: stops.append(True))


def await_stop():
    while not stops:
        time.sleep(0.1)


def idle():
    listen()
    Path("up").touch()
    await_stop()


def rollback(*step):
    """Runs a step or waits for the stop, and then rolls back for longer than --kill-after."""
    if step:
        worker(*step)
    else:
        idle()
    time.sleep(0.5)
    subprocess.run("sleep 7 && touch ok", shell=True)


def drain():
    """Drops its handler after the stop, so that a second signal ends it."""
    idle()
    time.sleep(1)
    signal.signal(SIGTERM, signal.SIG_DFL)
    time.sleep(6)
    Path("ok").touch()


def once(seconds):
    """Keeps its handler, through which a second signal aborts the clean-up."""
    signal.signal(SIGTERM, lambda *_: sys.exit(1))
    try:
        Path("up").touch()
        time.sleep(99)
    finally:
        time.sleep(float(seconds))
        Path("ok").touch()


def sigwait():
    signal.pthread_sigmask(signal.SIG_BLOCK, [SIGTERM])
    threading.Thread(target=signal.sigwait, args=([SIGTERM],)).start()
    subprocess.run(["sh", "task"], preexec_fn=lambda: signal.pthread_sigmask(signal.SIG_SETMASK, []))


def launcher(*command):
    signal.signal(SIGTERM, lambda *_: child.terminate())
    child = subprocess.Popen(command)
    child.wait()


def hasty_launcher(*command):
    """Passes the signal on, and does not wait for its child."""
    listen()
    child = subprocess.Popen(command)
    await_stop()
    time.sleep(0.3)
    child.terminate()


def worker(*command):
    """Lets its task finish, and does not pass the signal on."""
    listen()
    subprocess.run(command)


def task():
    Path("up").touch()
    with open("gate") as gate:
        gate.readline()
    time.sleep(1.5)
    Path("ok").touch()


def deploy(*first):
    """Stops only if a step fails."""
    listen()
    for step in first, ["sleep", "8"], ["touch", "bad"]:
        subprocess.run(step, check=True)


def fork(target):
    listen()
    child = multiprocessing.get_context("fork").Process(target=target)
    child.start()
    child.join()


def pool():
    fork(lambda: os.system("sh task"))


def loop():
    fork(lambda: (idle(), Path("ok").touch()))


def web(_environment, reply):
    """The application for gunicorn."""
    os.system("sh task")
    reply("200 OK", [])
    return []


if __name__ == "__main__":
    globals()[sys.argv[1]](*sys.argv[2:])
