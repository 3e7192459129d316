"""Django's commands, with a log of each real migrate."""

import os
import signal
import sys
import time

from django.conf import settings
from django.core.management import execute_from_command_line

from shop.work import Failure, Work

_running = []  # the work of this process


def step(apps, editor):
    _running[0].proceed()


def _stop(*_):
    """Take a while to end, as a rollback does. The lock must last until then."""
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    time.sleep(0.5)
    sys.exit(143)


def main():
    settings.configure(
        DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "db"}},
        INSTALLED_APPS=["shop"],
        MIGRATION_MODULES={"shop": os.environ["SHOP_MIGRATIONS"]},
    )
    if sys.argv[1:] != ["migrate"]:
        return execute_from_command_line()

    signal.signal(signal.SIGTERM, _stop)
    with Work() as work:
        _running.append(work)
        try:
            execute_from_command_line()
        except Failure:
            sys.exit(73)  # To Conch, this code means that the lock was not acquired.
