"""The Python program of TestNesting. It has the arguments and the output of the Go program."""

import asyncio
import contextlib
import sys

import conch

lock, kind, own, wait, share = sys.argv[1:]
of_kind = {"plain": {}, "lease": {"lease": 300}, "step": {"owner": "build-17"}}[kind]
seconds = {"endless": None, "limited": 2, "wrapped": 2, "try": 0}[wait]


async def wrapped():
    async with conch.AsyncConch() as client:
        await asyncio.wait_for(client.lock(lock), seconds)


def request(client):
    if wait == "wrapped":
        asyncio.run(wrapped())
    elif share == "reserve":
        client.reservation(lock).acquire(60, wait=seconds)
    else:
        how = {"": {}, "same": of_kind, "reader": {"shared": True}}[share]
        client.lock(lock, seconds, **how).release()


with conch.Conch() as client:
    key = "k" if "job" in own else None
    with client.lock(lock, once=key, **of_kind) if own else contextlib.nullcontext() as hold:
        if own == "downgraded job":
            hold.complete()
            hold.downgrade()
        try:
            request(client)
            print("granted")
        except asyncio.TimeoutError:
            print("timed out")
        except conch.ConchError as error:
            print({conch.Taken: "taken", conch.NotAcquired: "timed out"}.get(type(error), error))
