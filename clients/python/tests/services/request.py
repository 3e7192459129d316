"""The events that the recipes for a lock in a request meet."""

import contextlib

SHUTDOWN_LIMIT = 4  # The servers give their requests so many seconds after SIGTERM.

_PATH = "/charge/7"


@contextlib.contextmanager
def _during_a_charge(stage, query=""):
    """Yield a replica that charges until the end of the block, and the request's connection."""
    stage.start_pair()
    replica, since = stage.running()[0], stage.now()
    with stage.switch("slow"), contextlib.closing(replica.send("POST", _PATH + query)) as sent:
        stage.await_entry("begins", since)
        yield replica, sent


def a_crowd(stage):
    stage.start_pair()
    since = stage.now()
    answers = [stage.background(r.request, "POST", _PATH) for r in stage.running() * 100]
    stage.until(lambda: all(answer.done() for answer in answers), "all have their answers")

    codes = [answer.result()[0] for answer in answers]
    stage.until(stage.judge.is_settled, "the lock is free")
    charges = len(stage.find("ends", since))
    stage.require(set(codes) <= {200, 503}, f"the answers are {set(codes)}")
    stage.require(codes.count(200) == charges > 1, f"{charges} charges, {codes.count(200)} succeed")


def a_busy_customer(stage):
    with _during_a_charge(stage):
        status, _ = stage.running()[1].request("POST", _PATH)
    stage.require(status == 503, f"a second request for the customer gets {status}")
    stage.until(stage.judge.is_settled, "the lock is free")


def a_cancelled_request(stage):
    with _during_a_charge(stage, "?cancel") as (_, connection):
        connection.close()
        stage.watch(1.5)
    stage.until(stage.judge.is_settled, "the lock is free")


def a_background_task(stage):
    stage.start_pair()
    with stage.switch("slow-receipt"):
        since = stage.now()
        assert stage.running()[0].request("POST", _PATH)[0] == 200
        stage.await_entry("ends", since)
        stage.until(stage.judge.is_settled, "the lock is free")


def term_during_a_charge(stage):
    """The charge ends within the server's limit for a shutdown."""
    with _during_a_charge(stage) as (replica, _):
        stage.terminate(replica)
        stage.watch(0.5)
    stage.await_exit(replica)


def a_shutdown_that_cancels(stage):
    """uvicorn cancels the request at its limit. As process 1, it then waits for its threads."""
    with _during_a_charge(stage) as (replica, _):
        stage.terminate(replica)
        stage.watch(SHUTDOWN_LIMIT + 1.5)
    stage.await_exit(replica)


def a_shutdown_that_kills(stage):
    """gunicorn kills its worker at its limit. The lock may then stay taken, so this comes last."""
    stage.start_pair()
    idle = stage.running()[1]
    with _during_a_charge(stage) as (replica, _):
        stage.terminate(idle)
        stage.await_exit(idle)
        stage.record(replica.name, "dies")
        stage.terminate(replica)
        stage.await_exit(replica)
