"""What the exit and a fork of the process do to leaders and to waiting requests."""

import importlib.util
import re
import signal

import pytest
from peers import SOON, is_taken, output, program
from test_green import PATCHES

START = """
import warnings
warnings.simplefilter("ignore")
{patch}
import conch, logging, os, sys, threading
logging.basicConfig(stream=sys.stdout, format="%(message)s")
client, name = conch.Conch(sys.argv[1]), sys.argv[2]
leads = threading.Event()
"""
each_library = pytest.mark.parametrize("library", PATCHES)


def start(library=None):
    """Return the first lines of a program that gevent or eventlet may have patched."""
    if library and not importlib.util.find_spec(library):
        pytest.skip(f"{library} is not installed")
    return START.format(patch=PATCHES.get(library, ""))


def start_with_threads(library):
    """Like start, but the library leaves threads alone, as it does for grequests."""
    return re.sub(r"(patch_all|monkey_patch)\(\)", r"\1(thread=False)", start(library))


@pytest.mark.parametrize("library", [None, *PATCHES])
def test_the_exit_stops_leaders_and_candidates(cluster, other, name, library):
    code = """
def work(hold):
    leads.set()
    hold.wait()
    with client.lock(name + "-last"): print("stopping")
    sys.stdin.readline()
for _ in range(2): client.lead_in_background(name, work)
leads.wait()
"""
    with program(start(library) + code, cluster.tcp["a"], name) as leader:
        assert leader.stdout.readline() == "stopping\n" and is_taken(other, name)
        print(file=leader.stdin, flush=True)
        assert leader.stdout.read() == ""
    other.lock(name, SOON).release()


@each_library
def test_a_candidate_has_a_thread_unless_threads_are_patched(cluster, other, name, library):
    code = f"""
def work(hold):
    leads.set()
    print(hold.wait())
client.lead_in_background(name, work)
print(leads.wait({SOON}))
"""
    assert output(start_with_threads(library) + code, cluster.addr["a"], name) == "True\nTrue\n"
    other.lock(name, SOON).release()


def test_the_exit_waits_for_the_thread_of_a_stopped_candidate(cluster, name):
    last = "import atexit; atexit.register(lambda: print(thread.is_alive()))"
    code = """
joined = threading.Event()
class Lingering(threading.Thread):
    def run(self):
        super().run()
        joined.wait()
    def join(self, timeout=None):
        joined.set()
        super().join(timeout)
def work(hold):
    global thread
    thread = threading.current_thread()
    leads.set()
    hold.wait()
client.lock(name).release()  # The package's own thread starts here.
threading.Thread = Lingering
candidate = client.lead_in_background(name, work)
leads.wait()
"""
    assert output(last + start() + code, cluster.addr["a"], name) == "False\n"


@each_library
def test_close_waits_for_a_lead_in_another_greenlet(cluster, other, name, library):
    code = f"""
conch._features._shutdown._CLOSE_WAIT = {SOON}
def work(hold):
    leads.set()
    hold.wait()
    green.sleep(1)  # The cleanup outlasts the wait for confirmations.
    print("stopped")
def lead():
    try: client.lead(name, work)
    except conch.Closed: pass
green.spawn(lead)
while not leads.is_set(): green.sleep(0.01)
client.close()
os._exit(0)
"""
    assert output(start_with_threads(library) + code, cluster.addr["a"], name) == "stopped\n"
    other.lock(name, SOON).release()


def test_the_exit_stops_an_async_leader_in_another_thread(cluster, other, name):
    code = """
import asyncio
async def work(hold):
    try:
        leads.set()
        await asyncio.Event().wait()
    finally: print("stopped")
async def main():
    conch.AsyncConch(sys.argv[1]).lead_in_background(name, work)
    await asyncio.Event().wait()
threading.Thread(target=asyncio.run, args=[main()], daemon=True).start()
leads.wait()
"""
    assert output(start() + code, cluster.tcp["a"], name) == "stopped\n"
    other.lock(name, SOON).release()


def test_the_exit_tells_a_leader_before_it_waits_for_its_pool(cluster, other, name):
    code = """
import concurrent.futures
def work(hold):
    with concurrent.futures.ThreadPoolExecutor() as pool:
        job = pool.submit(hold.wait)
        leads.set()
        print(job.result(), pool.submit(int).result())
client.lead_in_background(name, work)
leads.wait()
"""
    assert output(start() + code, cluster.tcp["a"], name) == "True 0\n"
    other.lock(name, SOON).release()


def test_the_exit_does_not_release_under_a_slow_leader(cluster, other, name):
    code = """
conch._features._shutdown.STOP_TIME = conch._features._shutdown._LAST_WAIT = 0.05
client.lead_in_background(name, lambda hold: (leads.set(), threading.Event().wait()))
leads.wait()
"""
    assert output(start() + code, cluster.tcp["a"], name).count("was told to stop") == 1
    assert is_taken(other, name)


def test_a_process_that_outlives_its_main_thread_is_warned(cluster, other, name):
    code = """
conch._features._shutdown.EXIT_PAUSE = 0
client.lead_in_background(name, lambda hold: (leads.set(), hold.wait()))
leads.wait()
threading.Thread(target=sys.stdin.read).start()
"""
    with program(start() + code, cluster.tcp["a"], name) as process:
        assert "the main thread has ended" in process.stdout.readline()
        other.lock(name, SOON).release()


def test_the_exit_leaves_a_plain_lead_alone(cluster, name):
    code = """
import atexit
atexit.register(lambda: print(holds[0].left() > 0))  # It runs after the package's handlers.
""" + start()
    code += """
holds = []
def work(hold):
    holds.append(hold)
    leads.set()
    hold.wait()
threading.Thread(target=client.lead, args=[name, work], daemon=True).start()
leads.wait()
"""
    assert output(code, cluster.tcp["a"], name) == "True\n"


@pytest.mark.parametrize("kind", ["plain", "lease"], indirect=True)
@pytest.mark.parametrize("call", ["lock(name, **options)", "lead(name, print)", "lock_all([name])"])
def test_the_exit_withdraws_requests_but_later_handlers_can_lock(kind, cluster, other, name, call):
    code = f"""
import atexit
atexit.register(lambda: print(client.lock(name + "-last").release(), flush=True) or input())
{start()}
options = {kind.arguments(name)}
threading.Thread(target=lambda: client.{call}, daemon=True).start()
input()
conch._client._acquiring.EXIT_PAUSE = 600
"""
    with other.lock(name), program(code, cluster.tcp["a"], name) as process:
        cluster.await_waiters(name, 1)
        print(file=process.stdin, flush=True)
        assert process.stdout.readline() == "None\n"
        assert not cluster.why(name).get("waiters")
        print(file=process.stdin, flush=True)


@pytest.mark.parametrize("kind", ["lease"], indirect=True)
def test_the_exit_completes_the_release_of_a_long_lease(kind, cluster, other, name):
    # The peer is frozen from the release until the exit has withdrawn the waiting requests.
    code = f"""
import signal, time
conch._thread._loop._EXIT_TIME, conch._client._acquiring.EXIT_PAUSE = {SOON}, 600
peer, state = {cluster.processes["a"].pid}, client._client
def thaw():
    while not state.withdrawals: time.sleep(0.01)
    os.kill(peer, signal.SIGCONT)
hold = client.lock(name, **{kind.arguments(name)})
input("holds\\n")
for work in thaw, hold.release: threading.Thread(target=work, daemon=True).start()
while not state.lines._requests: time.sleep(0.01)
"""
    try:
        with program(start() + code, cluster.addr["a"], name) as holder:
            assert holder.stdout.readline() == "holds\n"
            cluster.signal("a", signal.SIGSTOP)
            print(file=holder.stdin, flush=True)
            assert holder.stdout.read() == ""
    finally:
        cluster.signal("a", signal.SIGCONT)
    other.lock(name, SOON).release()


def test_a_request_is_repeated_if_the_process_outlasts_its_exit(cluster, other, name):
    code = f"""
import atexit
atexit.register(lambda: print("exiting") or waiter.join())
{start()}
conch._client._acquiring.EXIT_PAUSE = 0.01
waiter = threading.Thread(target=lambda: print(client.lock(name).release()), daemon=True)
waiter.start()
input()
"""
    with other.lock(name) as hold, program(code, cluster.tcp["a"], name) as process:
        cluster.await_waiters(name, 1)
        print(file=process.stdin, flush=True)
        assert process.stdout.readline() == "exiting\n"
        hold.release()
        assert process.stdout.readline() == "None\n"


def test_a_signal_handler_can_close_the_client_of_its_leader(cluster, other, name):
    code = """
import signal
signal.signal(signal.SIGTERM, lambda *_: client.close())
def work(hold):
    os.kill(os.getpid(), signal.SIGTERM)
    print(hold.wait())
    sys.stdin.readline()
    return "result"
print(client.lead(name, work))
"""
    with program(start() + code, cluster.tcp["a"], name) as leader:
        assert leader.stdout.readline() == "True\n" and is_taken(other, name)
        print(file=leader.stdin, flush=True)
        assert leader.stdout.readline() == "result\n"
    other.lock(name, SOON).release()


@each_library
def test_a_forked_greenlet_is_no_candidate(cluster, name, library):
    code = f"""
seen, ended = [], threading.Event()
def work(hold):
    seen.append("leads")
    green.spawn(leads.set)  # It runs when this greenlet waits.
    seen.append(hold.wait())
    ended.set()
candidates = [client.lead_in_background(name, work) for _ in range(2)]
leads.wait()
if os.fork() == 0:
    ended.wait({SOON})
    client.lock(name + "-child").release()
    print(seen, candidates[0].stop())
    os._exit(0)
os.wait()
print(seen)
client.close()
print(ended.wait({SOON}))
"""
    said = output(start(library) + code, cluster.addr["a"], name)
    assert said == "['leads', True] True\n['leads']\nTrue\n"


@each_library
def test_a_child_tells_a_leader_that_waits_in_another_greenlet(cluster, name, library):
    code = f"""
ended = threading.Event()
def watch(hold):
    green.spawn(leads.set)  # It runs when this greenlet waits.
    hold.wait()
    ended.set()
client.lead_in_background(name, lambda hold: (green.spawn(watch, hold), ended.wait()))
leads.wait()
if os.fork() == 0:
    print(ended.wait({SOON}))
    os._exit(0)
os.wait()
print(ended.is_set())
"""
    assert output(start(library) + code, cluster.addr["a"], name) == "True\nFalse\n"


def test_a_child_that_runs_the_inherited_loop_cancels_an_async_leader(cluster, name):
    code = f"""
import asyncio, selectors
loop = asyncio.SelectorEventLoop(selectors.PollSelector())
leads, ended = loop.create_future(), loop.create_future()
async def work(hold):
    try:
        leads.set_result(None)
        await asyncio.Event().wait()
    finally: ended.set_result(None)
async def begin():
    candidate = conch.AsyncConch(sys.argv[1]).lead_in_background(name, work)
    await leads
    return candidate
candidate = loop.run_until_complete(begin())
if os.fork() == 0:
    loop.run_until_complete(asyncio.wait([ended], timeout={SOON}))
    print(ended.done())
    os._exit(0)
os.wait()
print(ended.done(), loop.run_until_complete(candidate.stop()))
"""
    assert output(start() + code, cluster.addr["a"], name) == "True\nFalse True\n"


@each_library
def test_a_child_warns_of_a_plain_lead_and_leaves_its_cleanup(cluster, name, library):
    code = """
def work(hold):
    green.spawn(leads.set)
    try: hold.wait()
    finally: print("cleanup")
green.spawn(client.lead, name, work)
leads.wait()
if os.fork() == 0:
    client.lock(name + "-child").release()
    os._exit(0)
os.wait()
os._exit(0)
"""
    (line,) = output(start(library) + code, cluster.addr["a"], name).splitlines()
    assert "Use lead_in_background" in line


@pytest.mark.parametrize("call", ["lead", "lead_in_background"])
def test_a_function_that_forks_goes_on_in_the_child_only_if_it_is_plain(cluster, name, call):
    code = f"""
parent = os.getpid()
def work(hold):
    if os.getpid() != parent:
        print("the child leads", flush=True)
        hold.release()
        os._exit(0)
    if os.fork() == 0:
        thread = threading.current_thread()
        threading.Thread(target=lambda: (thread.join(), os._exit(0)), daemon=True).start()
        hold.check()
    hold.release()
    os.wait()
    os._exit(0)
client.{call}(name, work)
leads.wait()
"""
    expected = "the child leads\n" if call == "lead" else ""
    assert output(start() + code, cluster.addr["a"], name) == expected
