"""Forks, signals and the end of the process."""

import pickle
import signal

import pytest
from peers import LONG, SOON, output, program
from test_credentials import founded

import conch


@pytest.mark.parametrize("fork", ["os.fork", "ctypes.PyDLL(None).fork"])
def test_a_forked_child_has_nothing_of_its_parent(cluster, name, fork):
    code = """
import conch, ctypes, os, sys
client = conch.Conch(sys.argv[1])
with client.lock(sys.argv[2]) as hold:
    hold.wait(0.1)
    child = FORK()
    if child == 0:
        print("child:", hold.left(), hold.wait(0))
        try: hold.set_note(b"child")
        except conch.Lost: print("no note")
        with client.lock(sys.argv[2] + "-child", wait=30): print("its own lock")
        client.close()
        sys.exit()
    print("status:", os.waitpid(child, 0)[1])
    hold.set_note(b"parent")
    try: client.lock(sys.argv[2], wait=0)
    except conch.NotAcquired: print("held")
"""
    lines = output(code.replace("FORK", fork), cluster.addr["a"], name).splitlines()
    assert lines == ["child: 0.0 True", "no note", "its own lock", "status: 0", "held"]


def test_a_forked_child_collects_no_task_of_its_parent():
    code = """
import asyncio, gc, os, threading
from conch._thread import _loop
waiting, parent = threading.Event(), os.getpid()
async def work():
    try:
        waiting.set()
        await asyncio.get_running_loop().create_future()
    finally:
        if os.getpid() != parent: print("cleanup in the child")
gc.disable()
_loop._Errand(work, None).submit(lambda task: None)  # As in a child, no caller refers to it.
waiting.wait()
_loop.run(lambda: asyncio.sleep(0))
if os.fork() == 0:
    gc.collect()
    os._exit(0)
print("status:", os.wait()[1])
os._exit(0)
"""
    assert output(code) == "status: 0\n"


def test_the_default_label_names_the_process(cluster, name):
    code = """
import conch, getpass, os, socket, sys
sys.argv[0] = "/srv/billing\\n" + "ü" * 200
client, name = conch.Conch(sys.argv[1]), sys.argv[2]
def show():
    with client.lock(name, wait=30):
        start = f"{getpass.getuser()}@{socket.gethostname()} (process {os.getpid()}, billing?ü"
        label = client.leader(name).label
        print(label.startswith(start) or label, flush=True)
show()
if os.fork() == 0:
    show()
    os._exit(0)
os.wait()
"""
    assert output(code, cluster.addr["a"], name).splitlines() == ["True", "True"]


def test_an_interrupted_wait_is_cancelled(cluster, other, name):
    code = """
import conch, signal, sys
signal.signal(signal.SIGINT, signal.default_int_handler)
try: conch.Conch(sys.argv[1]).lock(sys.argv[2])
except KeyboardInterrupt: print("interrupted")
"""
    # Over TCP, the peer does not notice that the process exits.
    with other.lock(name), program(code, cluster.tcp["a"], name) as waiter:
        cluster.await_waiters(name, 1)
        waiter.send_signal(signal.SIGINT)
        waiter.wait(LONG)
        assert not cluster.why(name).get("waiters")


def test_an_interrupt_at_any_line_of_lock_leaves_the_lock_free(cluster, name):
    code = """
import conch, itertools, sys
client, name = conch.Conch(sys.argv[1]), sys.argv[2]
for n in itertools.count():
    lines = itertools.count()
    def interrupt(frame, event, arg):
        ours = frame.f_globals["__name__"].startswith("conch")
        if ours and event == "line" and next(lines) == n: raise KeyboardInterrupt
        return interrupt
    sys.settrace(interrupt)
    try: client.lock(name)
    except KeyboardInterrupt: client.lock(name, wait=float(sys.argv[3])).release()
    else: break
sys.settrace(None)
print(n > 20)
"""
    assert output(code, cluster.addr["a"], name, str(SOON)) == "True\n"


def test_a_signal_handler_can_close_the_client(cluster, other, name):
    code = """
import conch, signal, sys
client = conch.Conch(sys.argv[1])
signal.signal(signal.SIGTERM, lambda *_: client.close())
with client.lock(sys.argv[2]) as hold:
    print("in")
    print(hold.wait())
"""
    with program(code, cluster.addr["a"], name) as holder:
        assert holder.stdout.readline() == "in\n"
        holder.terminate()
        assert holder.stdout.readline() == "True\n"
    other.lock(name, SOON).release()


def test_a_paused_holder_knows_at_once(cluster, other, name):
    code = """
import conch, sys
hold = conch.Conch(sys.argv[1], ttl=1).lock(sys.argv[2])
print("in")
input()
print(hold.left())
"""
    with program(code, cluster.addr["a"], name) as holder:
        assert holder.stdout.readline() == "in\n"
        holder.send_signal(signal.SIGSTOP)
        with other.lock(name, LONG):
            print(file=holder.stdin, flush=True)
            holder.send_signal(signal.SIGCONT)
            assert holder.stdout.readline() == "0.0\n"


def test_finalizers_and_late_threads_do_not_hang(cluster, name):
    code = """
import conch, sys, threading
class Guard:
    def __init__(self): self.hold = conch.Conch(sys.argv[1]).lock(sys.argv[2])
    def __del__(self): self.hold.release()
def late():
    threading.main_thread().join()
    with guard.hold.conch.lock(sys.argv[2] + "-late"): print("late")
guard = Guard()
threading.Thread(target=late).start()
"""
    assert output(code, cluster.tcp["a"].replace("127.0.0.1", "localhost"), name) == "late\n"


def test_the_lock_of_a_program_that_is_alone_is_free_when_it_exits(cluster, other, name):
    code = "import conch, sys; conch.Conch(sys.argv[1], alone=True, eager=True).lock(sys.argv[2])"
    output(code, cluster.addr["a"], name)
    other.lock(name, SOON).release()


@pytest.mark.parametrize("lazy", [True, False])
def test_a_used_client_can_be_pickled(cluster, connect, name, lazy):
    client = connect(cluster.addr["a"], lazy=lazy)
    with client.lock(name), pickle.loads(pickle.dumps(client)) as copy:
        with pytest.raises(conch.Taken):
            copy.lock(name, 0)
        assert copy.addr == client.addr and copy.session != client.session
    client.lock(name, SOON).release()  # The copy has closed only itself.


def test_a_used_client_with_a_credential_works_in_another_process(binary, connect):
    with founded(binary, "a") as cluster:
        client = connect(credential=cluster.invite("--client", "web"), lazy=True)
        with client.lock("x", LONG) as hold:
            code = "import pickle, sys; c = pickle.loads(bytes.fromhex(sys.argv[1]))\n"
            code += "with c, c.lock('y') as hold: print(hold.token)"
            assert int(output(code, pickle.dumps(client).hex())) > 0 and hold.left()
