"""A Celery application that gives itself one task."""

import os

import celery

app = celery.Celery("tasks", broker="memory://")


@app.task
def work():
    os.system("sh task")


@celery.signals.worker_ready.connect
def ready(**_):
    work.delay()
