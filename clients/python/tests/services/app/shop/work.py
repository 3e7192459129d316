"""Work that writes its steps into the log. The test controls it by creating these files:

slow           work goes on for as long as the file exists
slow-receipt   so does the background task of a request, which needs no lock
fail           work fails
"""

import asyncio
import os
import time
import uuid

PAUSE = 0.02  # between two steps


class Failure(Exception):
    """The test lets the work fail."""


def record(*words):
    with open("log", "ab", buffering=0) as log:
        log.write(f"{time.time()} {os.environ['SHOP_REPLICA']} {' '.join(words)}\n".encode())


def is_judged(lock):
    return lock == os.environ["SHOP_LOCK"]


def started():
    """Return when this process started, in seconds since the machine did."""
    with open("/proc/self/stat") as stat:
        return int(stat.read().rpartition(")")[2].split()[19]) / os.sysconf("SC_CLK_TCK")


class Work:
    """It begins at once. As a context manager, it ends with its block."""

    def __init__(self):
        self._id = uuid.uuid4().hex[:8]
        record("begins", self._id)

    def step(self):
        """Take a step, and report whether another one must follow."""
        record("steps", self._id)
        if os.path.exists("fail"):
            raise Failure
        return os.path.exists("slow")

    def proceed(self):
        while self.step():
            time.sleep(PAUSE)

    async def proceed_async(self):
        while self.step():
            await asyncio.sleep(PAUSE)

    def end(self):
        record("ends", self._id)

    def __enter__(self):
        return self

    def __exit__(self, *error):
        self.end()
