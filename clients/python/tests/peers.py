"""Real peers as processes, and other programs that the tests start."""

import contextlib
import json
import os
import random
import signal
import socket
import subprocess
import sys
import time
from pathlib import Path

import conch

ROOT = Path(__file__).resolve().parents[3]
SOURCE = Path(conch.__file__).parent.parent
LONG = 60  # Nothing takes this many seconds unless it hangs.
SOON = 12  # A lock that is granted in this time was given back: no lease or session has run out.


def until(condition, what=""):
    """Return the first true result of the condition."""
    end = time.monotonic() + LONG
    while not (result := condition()):
        assert time.monotonic() < end, f"it never happens: {what or condition}"
        time.sleep(0.01)
    return result


def is_taken(client, lock):
    """Report whether somebody holds a lock."""
    try:
        client.lock(lock, 0).release()
    except conch.Taken:
        return True
    return False


def claim_address(stack):
    """Return a free address that no other test gets until the exit stack closes.

    The claim is a listener on the next port, as in internal/lab/loopback. Both ports lie below
    those that the kernel gives to connections.
    """
    for _ in range(1000):
        port = random.randrange(10000, 30000, 2)
        try:
            stack.enter_context(socket.create_server(("127.0.0.1", port + 1)))
            socket.create_server(("127.0.0.1", port)).close()
            return f"127.0.0.1:{port}"
        except OSError as error:
            last = error
    raise AssertionError(f"found no free port: {last}")


class Cluster:
    """Peers that serve at a Unix socket and at a TCP port each."""

    def __init__(self, binary, directory, names, flags):
        self.binary, self.dir, self.flags = binary, Path(directory), flags
        self.claims = contextlib.ExitStack()
        self.listen = {name: claim_address(self.claims) for name in names}
        self.tcp = {name: claim_address(self.claims) for name in names}
        self.addr = {name: f"unix:{self.dir}/{name}.sock" for name in names}
        self.all = ",".join(self.addr.values())
        self.processes = {}

    def spawn(self, *names):
        for name in names:
            command = [self.binary, "peer", "--name", name, "--dir", self.dir / name]
            command += ["--socket", self.dir / f"{name}.sock", "--serve", self.tcp[name]]
            command += [f"--peer={peer}={addr}" for peer, addr in self.listen.items()]
            command += ["--log-level", "warn", *(flag.format(name=name) for flag in self.flags)]
            null = subprocess.DEVNULL
            self.processes[name] = subprocess.Popen(command, stdin=null, stdout=null)

    def start(self, *names):
        self.spawn(*names)
        for name in names:
            until(lambda name=name: self._is_ready(name), f"peer {name} gets ready")

    def _is_ready(self, name):
        assert self.processes[name].poll() is None, f"peer {name} has exited"
        return self.run("status", at=name).returncode == 0

    def signal(self, name, number):
        process = self.processes[name]
        process.send_signal(number)
        if number == signal.SIGSTOP:  # The peer may answer until all its threads have stopped.
            os.waitpid(process.pid, os.WUNTRACED)

    def stop(self):
        for process in self.processes.values():
            process.kill()
            process.wait()

    def close(self):
        """Stop the peers, and leave their ports to other tests."""
        self.stop()
        self.claims.close()

    def run(self, command, *args, at="a"):
        """Run a command of conch that asks a peer."""
        line = [self.binary, command, "--addr", self.addr[at], *args]
        return subprocess.run(line, capture_output=True, text=True, timeout=LONG)

    def why(self, lock, at="a"):
        """Return what the peers know about a lock."""
        locks = json.loads(self.run("why", lock, "--json", at=at).stdout)["locks"]
        return locks[0] if locks else {}

    def await_waiters(self, lock, n, at="a"):
        until(lambda: len(self.why(lock, at).get("waiters") or []) == n, f"{n} wait for {lock}")


@contextlib.contextmanager
def program(code, *args, **env):
    """Run a Python program with pipes. It must exit with 0 and print no error."""
    env = {**os.environ, "PYTHONPATH": str(SOURCE), **env}
    code = f"import signal; signal.alarm({2 * LONG})\n{code}"  # One that hangs is ended.
    command = [sys.executable, "-u", "-W", "ignore::DeprecationWarning", "-c", code, *args]
    pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
    with subprocess.Popen(command, env=env, text=True, **pipes) as process:
        try:
            yield process
            process.stdin.close()
            result = process.stderr.read(), process.wait(LONG)
            assert result == ("", 0), result
        finally:
            process.kill()


def output(code, *args, **env):
    with program(code, *args, **env) as process:
        return process.stdout.read()
