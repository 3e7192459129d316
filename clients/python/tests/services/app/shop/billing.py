"""The work of a request."""

import asyncio
import time

from shop.work import PAUSE, Work


def charge(customer, token):
    with Work() as work:
        time.sleep(PAUSE)
        work.proceed()


async def charge_async(customer, token):
    with Work() as work:
        await asyncio.sleep(PAUSE)
        await work.proceed_async()
