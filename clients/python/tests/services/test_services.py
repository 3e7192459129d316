"""The manual's recipes meet real servers and what happens to them. `.ci/run recipes` runs this."""

import contextlib
import os
from typing import NamedTuple

import pytest
from conftest import SLOW, running
from kinds import Local
from services import entrypoint, files, leader, nightly, postgres, request, task, withdrawn
from services.network import Invited
from services.stage import Fault, Stage

pytestmark = pytest.mark.skipif(not SLOW, reason="it needs CONCH_TESTS=all, and the servers")


class Service(NamedTuple):
    """A recipe under a server, and the events that it meets in turn."""

    lock: str
    command: str
    events: list
    period: int = 0
    workers: int = 1
    ttl: str = "30s"  # A lock that is left behind for so long cannot pass for a released one.
    cluster: type = Local


GUNICORN = "python -m gunicorn --bind=fd://{fd} --workers=1"
UVICORN = "python -m uvicorn --fd={fd} --no-access-log"


def leading(lock, command, workers=1):
    events = [
        leader.term_during_a_job,
        leader.hup_during_a_job,
        leader.a_failing_job,
        leader.two_forced_unlocks,
        leader.recycling,
        leader.the_last_stop,
    ]
    return Service(lock, command, events, files.PERIOD, workers)


def charging(command, *own_events):
    events = [
        request.a_crowd,
        request.a_busy_customer,
        request.a_cancelled_request,
        request.term_during_a_charge,
    ]
    return Service("customer/7", command, [*events, *own_events])


def under_gunicorn(flags):
    limit = f"--graceful-timeout={request.SHUTDOWN_LIMIT}"
    return charging(f"{GUNICORN} {limit} {flags} shop.site:wsgi", request.a_shutdown_that_kills)


def under_uvicorn(application):
    limit = f"--timeout-graceful-shutdown={request.SHUTDOWN_LIMIT}"
    command = f"{UVICORN} {limit} --factory shop.api:{application}"
    return charging(command, request.a_background_task, request.a_shutdown_that_cancels)


def migrating(shell):
    events = [
        entrypoint.three_start_together,
        entrypoint.nothing_to_do,
        entrypoint.term_while_it_waits,
        entrypoint.term_while_it_migrates,
        entrypoint.a_failure,
        entrypoint.a_long_migration,
        entrypoint.a_squash,
        entrypoint.no_peer,
    ]
    return Service("migrate", f"{shell} entrypoint.sh python -m shop.server", events)


RECYCLED = f"{GUNICORN} --max-requests=5"
LEADERS = {
    "sync": leading("scheduler", f"{RECYCLED} shop.site:wsgi"),
    "gthread": leading("scheduler", f"{RECYCLED} --threads=4 shop.site:wsgi"),
    "preloaded-gevent": leading("scheduler", f"{RECYCLED} -k gevent --preload shop.site:wsgi"),
    "uvicorn-worker": leading(
        "scheduler", f"{RECYCLED} -k uvicorn.workers.UvicornWorker shop.site:asgi"
    ),
    # uvicorn replaces workers only if it has several.
    "uvicorn": leading(
        "reminders", f"{UVICORN} --workers=2 --limit-max-requests=5 --factory shop.api:plain", 2
    ),
}
# A frozen leader is replaced only when its lease has ended, so these have a short TTL.
FROZEN = {
    server: service._replace(events=[leader.a_frozen_leader], ttl="3s")
    for server, service in LEADERS.items()
}
REQUESTS = {
    "fastapi": under_uvicorn("plain"),
    "fastapi-async": under_uvicorn("asynchronous"),
    "gthread": under_gunicorn("--threads=16"),
    "gevent": under_gunicorn("-k gevent"),
}
ENTRYPOINTS = {shell.split()[0]: migrating(shell) for shell in ("dash", "bash", "busybox sh")}
CELERY = Service(
    "customer/7",
    "dash worker.sh",
    [task.a_busy_customer, task.a_time_limit, task.term_during_a_task],
)

# Each row judges one lock of the service for Node.js. Faults need three peers, and a short TTL.
FASTIFY = "node server.js {fd}"
NODE = {
    "leader": Service(
        "reminders",
        FASTIFY,
        [
            leader.a_rolling_restart,
            leader.a_failing_job,
            leader.two_forced_unlocks,
            leader.the_last_stop,
        ],
        files.PERIOD,
    ),
    "leader-faults": Service(
        "reminders",
        FASTIFY,
        [
            leader.restarts_of_the_peers,
            leader.a_leader_that_is_cut_off,
            leader.a_killed_leader,
            leader.a_frozen_leader,
        ],
        files.PERIOD,
        ttl="5s",
        cluster=Invited,
    ),
    "request": charging(
        FASTIFY,
        request.term_with_a_kept_connection,
        request.a_rolling_restart,
        request.a_late_token,
    ),
    "request-faults": Service(
        "customer/7",
        FASTIFY,
        [
            request.restarts_of_the_peers,
            request.a_cut_during_a_charge,
            request.a_freeze_during_a_charge,
            request.a_kill_during_a_charge,
        ],
        ttl="5s",
        cluster=Invited,
    ),
    "nightly": Service(
        "report",
        FASTIFY,
        [nightly.a_deployment_during_a_run, nightly.the_scheduled_time],
        ttl="5s",
        cluster=Invited,
    ),
}

# A withdrawn recipe, its server, the event that it does not survive, and its fault.
WITHDRAWN = {
    "interval": (withdrawn.SCHEDULER, LEADERS["sync"], leader.recycling, "have no run"),
    "early-import": (
        withdrawn.SCHEDULER,
        LEADERS["preloaded-gevent"],
        leader.two_forced_unlocks,
        "have no run",
    ),
    "no-handler": (withdrawn.HOOK, LEADERS["uvicorn-worker"], leader.term_during_a_job, "cut off"),
    "job-first": (
        withdrawn.ASYNC_LEADER,
        LEADERS["uvicorn"],
        leader.many_forced_unlocks,
        "two runs",
    ),
    "no-check": (
        withdrawn.UNCHECKED_SLEEP,
        FROZEN["uvicorn"],
        leader.an_often_frozen_leader,
        "two runs",
    ),
    "dependency-cancelled": (
        withdrawn.DEPENDENCY,
        REQUESTS["fastapi"],
        request.a_cancelled_request,
        "without the lock",
    ),
    "dependency-shutdown": (
        withdrawn.DEPENDENCY,
        REQUESTS["fastapi"],
        request.a_shutdown_that_cancels,
        "without the lock",
    ),
    "dependency-background": (
        withdrawn.DEPENDENCY,
        REQUESTS["fastapi"],
        request.a_background_task,
        "stays taken",
    ),
    "check-first": (withdrawn.ENTRYPOINT, ENTRYPOINTS["dash"], entrypoint.a_squash, "not start"),
    "no-trap": (
        withdrawn.ENTRYPOINT,
        ENTRYPOINTS["dash"],
        entrypoint.term_while_it_waits,
        "after SIGTERM",
    ),
}


@pytest.fixture
def play(binary, tmp_path):
    def run(service, events, replacements=None, database=None):
        directory = tmp_path / "shop"
        files.write(directory, replacements or {})

        with running(binary, "a", "--ttl", service.ttl, make=service.cluster) as cluster:
            stage = Stage(cluster, directory, service, database)
            with contextlib.closing(stage):
                for event in events:
                    print("The next event:", event.__name__, flush=True)
                    event(stage)
                stage.finish()

    return run


@pytest.mark.parametrize("server", LEADERS)
def test_leader(play, server):
    play(LEADERS[server], LEADERS[server].events)


@pytest.mark.parametrize("server", FROZEN)
def test_frozen_leader(play, server):
    play(FROZEN[server], FROZEN[server].events)


@pytest.mark.parametrize("server", REQUESTS)
def test_request(play, server):
    play(REQUESTS[server], REQUESTS[server].events)


@pytest.mark.parametrize("shell", ENTRYPOINTS)
def test_entrypoint(play, shell):
    play(ENTRYPOINTS[shell], ENTRYPOINTS[shell].events)


def test_celery_task(play):
    play(CELERY, CELERY.events)


@pytest.mark.parametrize("row", NODE)
def test_node(play, tmp_path, row):
    (tmp_path / "node_modules").symlink_to(os.environ["SHOP_NODE_MODULES"])  # from .ci/lib.sh
    with postgres.running() as database:
        play(NODE[row], NODE[row].events, database=database)


@pytest.mark.parametrize("case", WITHDRAWN)
def test_withdrawn(play, case):
    replacements, service, event, fault = WITHDRAWN[case]
    events = [event, leader.the_last_stop] if service.period else [event]
    with pytest.raises(Fault, match=fault):
        play(service, events, replacements)
