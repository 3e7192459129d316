"""The application for Celery. It creates the files "ready" and "retried" for the test."""

from pathlib import Path

from celery import Celery, signals

app = Celery(broker=f"redis+socket://{Path('broker.sock').absolute()}", include=["shop.tasks"])


@signals.worker_ready.connect
def _ready(**_: object) -> None:
    Path("ready").touch()


@signals.task_retry.connect
def _retried(**_: object) -> None:
    Path("retried").touch()
