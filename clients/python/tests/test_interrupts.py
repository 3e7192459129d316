"""An interrupt at the end of a with block frees the lock, but nothing frees a running block."""

import asyncio
import contextlib
import functools
import gc
import operator
import sys

import pytest
from kinds import each_kind
from peers import SOON, output, until

from conch._thread import _loop

TAKE = ["lock(name)", "lock_all([name, name + '2'])"]


def settle():
    """Collect garbage, and let the package's thread do what finalizers have asked for."""
    gc.collect()
    _loop.run(lambda: asyncio.sleep(0))


@pytest.mark.parametrize("take", TAKE)
def test_an_interrupted_exit_releases(cluster, name, take):
    code = f"""
import conch, sys
client, name = conch.Conch(sys.argv[1]), sys.argv[2]
def interrupt(frame, event, arg):
    if "conch" in frame.f_code.co_filename: raise KeyboardInterrupt
try:
    with client.{take} as kept:
        sys.settrace(interrupt)
except KeyboardInterrupt as error:
    traceback = error
client.lock_all([name, name + '2'], wait={SOON}).release()
print("free")
"""
    assert output(code, cluster.addr["a"], name) == "free\n"


@each_kind
@pytest.mark.parametrize("form", ["with", "with_lock"])
def test_a_time_limit_frees_the_lock(kind, cluster, name, form):
    if form == "with" and sys.version_info < (3, 11):
        pytest.skip("the interrupt prevents the call of __exit__")
    # One call to C raises the flag of a signal and then fails, as a database driver does.
    code = f"""
import _thread, conch, functools, operator, signal, sys
client, name, options = conch.Conch(sys.argv[1]), sys.argv[2], {kind.arguments(name)}
query = map(operator.methodcaller("__call__"), [_thread.interrupt_main, [].pop])
signal.signal(signal.SIGINT, signal.default_int_handler)
def with_statement():
    with client.lock(name, **options): list(query)
task = with_statement if {form == "with"} else client.with_lock(name, **options)(
    functools.partial(list, query))
try:
    try: task()
    except IndexError: print("no interrupt")
except KeyboardInterrupt as error:
    traceback = error
client.lock(name, wait={SOON}, **options).release()
print("free")
"""
    assert output(code, cluster.addr["a"], name) == "free\n"


def test_an_interrupted_exit_counts_a_run_as_failed(one, name, monkeypatch):
    def interrupt(error):
        raise KeyboardInterrupt

    with pytest.raises(KeyboardInterrupt), one.lock(name, once="k") as hold:
        monkeypatch.setattr(hold, "_judge_block", interrupt)
    with one.lock(name, SOON, once="k", attempts=2) as again:
        assert again.token > hold.token


def test_a_block_that_still_runs_keeps_its_lock(one, name):
    with contextlib.ExitStack() as stack:
        popped = stack.enter_context(one.lock(name + "-popped"))
        stack.pop_all()

    by_hand = one.lock(name + "-by-hand")
    method = by_hand.__exit__
    by_hand.__enter__()
    del method

    # It is put together from functions in C, like a wrapper that Cython has compiled.
    wrapped = one.lock_all([name])
    steps = wrapped.__enter__, functools.partial(hasattr, wrapped, "__exit__")
    list(map(operator.methodcaller("__call__"), steps))

    settle()
    assert popped.left() and by_hand.left() and wrapped.left()


def test_a_collected_generator_cleans_up_under_its_lock(one, other, name):
    def generator(cycle):
        with one.lock(name) as hold:
            try:
                yield
            finally:
                _loop.run(lambda: asyncio.sleep(0))
                seen.append(hold.left() > 0)

    seen, cycle = [], []
    cycle.append(generator(cycle))
    next(cycle[0])
    del cycle
    gc.collect()
    assert until(lambda: seen) == [True]
    other.lock(name, SOON).release()
