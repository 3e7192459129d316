"""Factories of the applications for FastAPI, with what a real service adds to the recipes."""

import asyncio
import functools
import importlib
import os
import time

import fastapi

from shop import billing, jobs
from shop.work import PAUSE, started


def plain():
    return _load("main")


def asynchronous():
    billing.charge = billing.charge_async
    return _load("main_async")


def _load(module):
    jobs.send_reminders = jobs.send_reminders_async
    fastapi.FastAPI = functools.partial(fastapi.FastAPI, dependencies=[fastapi.Depends(_receipt)])
    app = importlib.import_module(module).app
    app.get("/started")(started)
    app.add_middleware(_cancelling)
    return app


async def _receipt(tasks: fastapi.BackgroundTasks):
    def send():
        while os.path.exists("slow-receipt"):
            time.sleep(PAUSE)

    tasks.add_task(send)


def _cancelling(app):
    """Cancel a request with the query "cancel" when its client hangs up, as a timeout would."""

    async def serve(scope, receive, send):
        if scope.get("query_string") != b"cancel":
            return await app(scope, receive, send)

        serving = asyncio.create_task(app(scope, asyncio.Event().wait, send))
        while (await receive())["type"] != "http.disconnect":
            pass
        serving.cancel()
        await asyncio.wait([serving])

    return serve
