"""Compares the client's CPU time for a lock between versions of the package.

Usage: python benchmark.py CONCH_BINARY SRC_DIR...

The versions take turns at one local peer. Each figure is the median of the rounds.
"""

import statistics
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parent.parent / "src"))

from peers import output  # noqa: E402
from test_credentials import founded  # noqa: E402

ROUNDS = 5
PROGRAM = """
import asyncio, conch, sys, time
addr, credential, tasks, locks, count = *sys.argv[1:3], *map(int, sys.argv[3:]), 1000

async def work(client, name):
    for _ in range(count // tasks):
        async with client.lock(name):
            pass

async def main():
    async with conch.AsyncConch(addr or None, credential=credential or None) as client:
        began = time.process_time()
        await asyncio.gather(*(work(client, f"lock-{i % locks}") for i in range(tasks)))
        print((time.process_time() - began) / count * 1e6)

asyncio.run(main())
"""


def compare(title, sources, *args):
    times = {source: [] for source in sources}
    for _ in range(ROUNDS):
        for source in sources:
            times[source].append(float(output(PROGRAM, *map(str, args), PYTHONPATH=source)))
    medians = [statistics.median(times[source]) for source in sources]
    print(title, *(f"{m:.0f} µs ({m / medians[0]:.0%})" for m in medians), sep="\t", flush=True)


def main(binary, *sources):
    with founded(binary, "a") as cluster:
        credential = cluster.invite("--client", "benchmark")
        for way, access in ("socket", (cluster.addr["a"], "")), ("TLS", ("", credential)):
            for tasks, locks in (1, 1), (50, 50), (50, 1):
                compare(f"{way}, {tasks} tasks, {locks} locks", sources, *access, tasks, locks)


if __name__ == "__main__":
    main(*sys.argv[1:])
