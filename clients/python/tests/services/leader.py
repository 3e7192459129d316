"""The events that the recipes for a leader meet. Two replicas run before and after each."""

import contextlib
import signal
import time

from services.files import PERIOD

_REACTION = 1.5  # A job goes on for so many seconds after an event, unless something cuts it off.


@contextlib.contextmanager
def _during_a_job(stage):
    """Yield the replica that leads. Its job lasts until a while after the block."""
    stage.start_pair()
    with stage.switch("slow"):
        run = stage.await_entry("steps", stage.now())  # The job may have begun a moment ago.
        yield stage.replica_of(run)
        stage.watch(_REACTION)
    stage.until(lambda: run.work not in stage.judge.working, "the job has ended")


def term_during_a_job(stage):
    with _during_a_job(stage) as leader:
        stage.terminate(leader)
    stage.await_exit(leader)


def hup_during_a_job(stage):
    with _during_a_job(stage) as leader:
        leader.signal(signal.SIGHUP)


def a_failing_job(stage):
    with stage.switch("fail"):
        stage.await_entry("ends", stage.now())


def two_forced_unlocks(stage):
    """With one worker in each replica, a worker that has lost its lead must lead again."""
    for _ in range(2):
        with _during_a_job(stage):
            result = stage.cluster.run("unlock", "--force", stage.lock, "--reason", "test")
            assert result.returncode == 0, result.stderr


def many_forced_unlocks(stage):
    """Change the leader so often that two changes fall into one period, even on a slow machine."""
    for _ in range(10):
        two_forced_unlocks(stage)


def a_frozen_leader(stage, times=4):
    """Freeze the leader until its successor has run the job. It wakes with its timer due.

    The timer then races with the news of the loss, so this happens several times.
    """
    stage.start_pair()
    for _ in range(times):
        run = stage.await_entry("ends", stage.now())
        with stage.frozen(stage.replica_of(run)):
            stage.await_entry("ends", stage.now())
    stage.watch(_REACTION)


def an_often_frozen_leader(stage):
    """Repeat the race so often that a recipe without a check is all but certain to lose it."""
    a_frozen_leader(stage, times=40)


def a_rolling_restart(stage):
    """Replace each leader in the middle of its job."""
    for _ in range(2):
        term_during_a_job(stage)


def restarts_of_the_peers(stage):
    def token():
        stage.await_entry("ends", stage.now())
        return stage.cluster.why(stage.lock)["holder"]["token"]

    stage.start_pair()
    before = token()
    stage.cluster.restart_in_turn(stage.until)
    stage.require(token() == before, "the leader has lost its lock")


def a_leader_that_is_cut_off(stage):
    with _during_a_job(stage) as leader, stage.cut_off(leader):
        _await_successor(stage, leader)


def a_killed_leader(stage):
    with _during_a_job(stage) as leader:
        stage.kill(leader)
        _await_successor(stage, leader)


def _await_successor(stage, leader):
    successor = next(replica for replica in stage.running() if replica is not leader)
    stage.await_entry("begins", stage.now(), successor)


def recycling(stage):
    """Have --max-requests replace every worker between two runs, so that none leads for long."""
    stage.start_pair()
    stage.await_entry("begins", stage.now())

    # A late round begins at once, because otherwise a worker would lead for a whole period.
    first = time.time() + PERIOD - (time.time() - 0.3) % PERIOD
    for turn in range(4):
        stage.watch(max(0, first + turn * PERIOD - time.time()))
        for replica in stage.running():
            _recycle(stage, replica)


def _recycle(stage, replica):
    began, old = time.clock_gettime(time.CLOCK_BOOTTIME), replica.children()

    def is_new():
        status, started = replica.request("GET", "/started")
        return status == 200 and float(started) > began

    stage.until(is_new, "a new worker answers")

    # uvicorn can take five seconds to notice the end of a worker, and delays signals meanwhile.
    workers = stage.service.workers
    stage.until(lambda: len(replica.children() - old) >= workers, "all workers are replaced")


def the_last_stop(stage):
    """Stop both replicas. No candidate is left that could hide a lock which stays taken."""
    with _during_a_job(stage):
        for replica in stage.running():
            stage.terminate(replica)
