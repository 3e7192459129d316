"""A service under load. It appends a line to billing.log for each request, until stdin ends."""

import os
import sys
import threading
import time

import conch

locks, done = conch.Conch(lazy=True), threading.Event()
log = os.open("billing.log", os.O_WRONLY | os.O_APPEND | os.O_CREAT)


def serve(name: str) -> None:
    """Take a lock again and again. The directory shows if two requests are inside."""
    while not done.wait(0.05):
        try:
            with locks.lock(name, wait=120):
                os.mkdir(name)
                time.sleep(0.005)
                os.rmdir(name)
            os.write(log, f"ok {name}\n".encode())
        except (conch.ConchError, OSError) as error:
            os.write(log, f"failed {name}: {error!r}\n".encode())


workers = [threading.Thread(target=serve, args=[f"bill-{i % 2}"]) for i in range(4)]
for worker in workers:
    worker.start()
sys.stdin.read()
done.set()
for worker in workers:
    worker.join()
