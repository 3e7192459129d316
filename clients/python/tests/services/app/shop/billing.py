"""The work of a request or a task."""

import asyncio
import time
from pathlib import Path

from shop.work import PAUSE, Work, is_judged


def charge(customer, token):
    with Work() as work:
        time.sleep(PAUSE)
        work.proceed()


def send_invoice(customer: int) -> None:
    """Work for the customer whose lock is judged. For any other, only leave a file."""
    if is_judged(f"customer/{customer}"):
        charge(customer, token=None)
    else:
        Path(f"invoice-{customer}").touch()


async def charge_async(customer, token):
    with Work() as work:
        await asyncio.sleep(PAUSE)
        await work.proceed_async()
