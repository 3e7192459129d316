"""Recipes that earlier manuals had, by the names of their successors. They must fail."""

SCHEDULER = {
    "python scheduler": """\
# shop/leader.py
import conch
from apscheduler.schedulers.background import BackgroundScheduler

from shop.jobs import send_reminders

peers = conch.Conch(lazy=True)

def work(hold: conch.Hold) -> None:
    scheduler = BackgroundScheduler()
    scheduler.add_job(send_reminders, "interval", seconds=60)
    scheduler.start()
    try:
        hold.wait()           # returns when the worker exits, or the lead is lost
    finally:
        scheduler.shutdown()  # waits for running jobs
"""
}

HOOK = {
    "python gunicorn": """\
# gunicorn.conf.py
def post_worker_init(worker):
    from shop.leader import peers, work
    peers.lead_in_background("scheduler", work)  # stops when the worker exits
"""
}

ASYNC_LEADER = {
    "fastapi leader": """\
# main.py
import asyncio
import contextlib

import conch
from fastapi import FastAPI

from shop.jobs import send_reminders

client = conch.AsyncConch(lazy=True)

async def remind(hold: conch.AsyncHold) -> None:  # is cancelled at a stop or a loss
    while True:
        await send_reminders()
        await asyncio.sleep(60)

@contextlib.asynccontextmanager
async def lifespan(app):
    async with client.lead_in_background("reminders", remind):
        yield  # the server runs here, and the candidate stops afterwards

app = FastAPI(lifespan=lifespan)
"""
}

UNCHECKED_SLEEP = {
    "fastapi leader": """\
# main.py
import asyncio
import contextlib
import time

import conch
from fastapi import FastAPI

from shop.jobs import send_reminders

client = conch.AsyncConch(lazy=True)

async def remind(hold: conch.AsyncHold) -> None:  # is cancelled at a stop or a loss
    while hold.left():
        await asyncio.sleep(60.1 - time.time() % 60)  # until just after the next full minute
        await send_reminders()

@contextlib.asynccontextmanager
async def lifespan(app):
    async with client.lead_in_background("reminders", remind):
        yield  # the server runs here, and the candidate stops afterwards

app = FastAPI(lifespan=lifespan)
"""
}

DEPENDENCY = {
    "fastapi request": """\
# main.py, continued
from fastapi import Depends, HTTPException

from shop.billing import charge

async def customer_lock(customer: str):
    try:
        hold = await client.lock(f"customer/{customer}", wait=1)
    except (conch.NotAcquired, conch.NoPeer, conch.TooMany):
        raise HTTPException(503, "busy, try again") from None
    async with hold:
        yield hold

@app.post("/charge/{customer}")
def charge_customer(customer: str, hold=Depends(customer_lock)):
    charge(customer, token=hold.token)
"""
}

ENTRYPOINT = {
    "entrypoint migration": """\
#!/bin/sh
set -e
./manage.py migrate --check || conch lock migrate --lease 2m -- ./manage.py migrate
exec "$@"
"""
}
