"""The events that the recipes for a lock in a request meet."""

import contextlib
import threading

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


def term_with_a_kept_connection(stage):
    """A load balancer keeps its connection after the answer. That must not delay the exit."""
    stage.start_pair()
    replica, since = stage.running()[0], stage.now()
    with contextlib.ExitStack() as stack:
        with stage.switch("slow"):
            connection = stack.enter_context(contextlib.closing(replica.send("POST", _PATH)))
            stage.await_entry("begins", since)
            stage.terminate(replica)
            stage.watch(0.5)
        status = connection.getresponse().status
        stage.require(status == 200, f"the last request gets {status}")
        stage.require(stage.await_exit(replica) == 0, "the replica fails at its stop")


@contextlib.contextmanager
def _traffic(stage, replica):
    """Send a replica one request after the other during the block. All must succeed."""
    ends, codes = threading.Event(), []

    def send():
        while not ends.is_set():
            codes.append(replica.request("POST", _PATH)[0])

    sending = stage.background(send)
    try:
        stage.until(lambda: codes, f"{replica.name} answers")
        yield
    finally:
        ends.set()
    stage.until(sending.done, "the last request has its answer")
    sending.result()
    stage.require(set(codes) == {200}, f"the answers are {set(codes)}")


def a_rolling_restart(stage):
    for _ in range(2):
        stage.start_pair()
        old, other = stage.running()
        with _traffic(stage, other):
            assert old.request("POST", _PATH)[0] == 200
            stage.terminate(old)
            stage.require(stage.await_exit(old) == 0, "the replica fails at its stop")
            stage.start_pair()


def restarts_of_the_peers(stage):
    stage.start_pair()
    first, second = stage.running()
    with _traffic(stage, first), _traffic(stage, second):
        stage.cluster.restart_in_turn(stage.until)


def a_cut_during_a_charge(stage):
    _interrupt_a_charge(stage, stage.cut_off)


def a_freeze_during_a_charge(stage):
    _interrupt_a_charge(stage, stage.frozen)


def _interrupt_a_charge(stage, fault):
    """The other replica takes over. The first charge fails, and its replica serves again later."""
    before = _charges(stage)
    with _during_a_charge(stage) as (replica, connection):
        other = stage.running()[1]
        with fault(replica):
            answer = stage.background(_charge_until_served, other)
            stage.await_entry("begins", stage.now(), other)
        status = connection.getresponse().status
    stage.until(answer.done, "the other replica answers")

    codes = [status, answer.result(), _charge_until_served(replica)]
    stage.require(codes == [500, 200, 200], f"the answers are {codes}")
    stage.require(_charges(stage) == before + 2, "the database does not agree with the answers")


def a_kill_during_a_charge(stage):
    before = _charges(stage)
    with _during_a_charge(stage) as (replica, _):
        stage.kill(replica)

    status = _charge_until_served(stage.running()[0])
    stage.require(status == 200, f"the other replica answers {status}")
    stage.require(_charges(stage) == before + 1, "the database does not agree with the answers")


def a_late_token(stage):
    """The database has seen a later holder, as after a freeze between the grant and the fence."""
    stage.start_pair()
    before = _charges(stage)
    assert stage.running()[0].request("POST", _PATH)[0] == 200
    stage.database.query(f"UPDATE conch_fence SET token = {2**53}")

    status, _ = stage.running()[0].request("POST", _PATH)
    stage.require((status, _charges(stage)) == (500, before + 1), "a late token is accepted")
    stage.database.query("DELETE FROM conch_fence")


def _charge_until_served(replica):
    """Repeat a request after 503 a few times, as a browser's user would."""
    answers = (replica.request("POST", _PATH)[0] for _ in range(3))
    return next((status for status in answers if status != 503), 503)


def _charges(stage):
    return int(stage.database.query("SELECT charges FROM customers WHERE id = 7"))
