"""The events that the recipe for a lock in a Celery task meets."""

from services.stage import Stage


def _send(stage: Stage, customer: int, **options: object) -> None:
    """Queue the task for a customer. The first call starts the worker."""
    from celery import Celery  # Only the interpreter with the servers has it.

    if not stage.running():
        stage.start()
        stage.until((stage.dir / "ready").exists, "the worker is ready")

    with Celery(broker=f"redis+socket://{stage.dir / 'broker.sock'}") as app:
        app.send_task("shop.tasks.invoice", [customer], **options)


def a_busy_customer(stage: Stage) -> None:
    """More tasks wait for one customer than the worker has processes. Another customer passes."""
    since, tasks = stage.now(), 4
    with stage.switch("slow"):
        for _ in range(tasks):
            _send(stage, 7)
        stage.await_entry("begins", since)
        stage.until((stage.dir / "retried").exists, "a task goes back into the queue")

        _send(stage, 8)
        stage.until((stage.dir / "invoice-8").exists, "the other customer is served")

    stage.until(lambda: len(stage.find("ends", since)) == tasks, "all tasks have run")
    stage.until(stage.judge.is_settled, "the lock is free")


def a_time_limit(stage: Stage) -> None:
    since = stage.now()
    with stage.switch("slow"):
        _send(stage, 7, soft_time_limit=2)
        stage.await_entry("ends", since)
        stage.until(stage.judge.is_settled, "the lock is free")


def term_during_a_task(stage: Stage) -> None:
    since = stage.now()
    with stage.switch("slow"):
        _send(stage, 7)
        stage.await_entry("begins", since)
        worker = stage.running()[0]
        stage.terminate(worker)
        stage.watch(1.5)
    stage.await_exit(worker)
