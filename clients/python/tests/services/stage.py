"""What surrounds a service: its containers, the peers, a rival for its lock, and the judge."""

import contextlib
import http.client
import os
import signal
import socket
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from peers import LONG, SOURCE, until
from services.judge import Entry, Judge
from services.network import Invited, Network

import conch

# The first process in these namespaces is process 1, and all others end with it.
CONTAINER = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"]


class Fault(AssertionError):
    """The service has done something wrong. Any other exception means that the test has."""


def _children(parent):
    found = subprocess.run(["pgrep", "--parent", str(parent)], capture_output=True)
    return set(map(int, found.stdout.split()))


def _descendants(parent):
    return [pid for child in _children(parent) for pid in (child, *_descendants(child))]


class Container:
    def __init__(self, name, process, port):
        self.name, self.process, self.port = name, process, port
        self.has_exited = False  # The log says so.

    def signal(self, number):
        """Send a signal to process 1."""
        os.kill(self._first_process(), number)

    def children(self):
        """Return the IDs of the children of process 1."""
        return _children(self._first_process())

    def _first_process(self):
        return until(lambda: _children(self.process.pid)).pop()

    def send(self, method, path):
        """Send a request, and return its connection."""
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=LONG)
        connection.request(method, path)
        return connection

    def request(self, method, path):
        """Return the status and the body of an answer, or None twice if the connection breaks."""
        try:
            with contextlib.closing(self.send(method, path)) as connection:
                answer = connection.getresponse()
                return answer.status, answer.read()
        except ConnectionError:
            return None, None


class Stage:
    """Runs a service in a directory that has its files. Every wait lets the judge read the log."""

    def __init__(self, cluster, directory, service, database=None):
        self.cluster, self.dir, self.service, self.lock = cluster, directory, service, service.lock
        self.database, self.networks = database, {}
        self.judge, self.entries, self.containers = Judge(service.period), [], []
        (directory / "bin").mkdir()
        (directory / "bin/conch").symlink_to(cluster.binary)
        self._log = open(directory / "log", "ab", buffering=0)
        self._unread, self._partial = open(directory / "log"), ""

        self._pool = ThreadPoolExecutor(200)
        self._client = conch.Conch(cluster.all, label="rival")
        self._rival_ends = threading.Event()
        self._rival = threading.Thread(target=self._compete)
        self._rival.start()

    def _compete(self):
        while not self._rival_ends.wait(0.1):
            with contextlib.suppress(conch.Closed, conch.Lost), self._client.lock(self.lock):
                self.record("rival", "takes")
                self._rival_ends.wait(0.02)
                self.record("rival", "releases")

    def dismiss_rival(self):
        self._rival_ends.set()
        self._client.close()
        self._rival.join()

    def close(self):
        for container in self.containers:
            container.process.kill()
            container.process.wait()
        for network in self.networks.values():
            network.close()
        self.dismiss_rival()
        self._pool.shutdown(wait=False)
        self._log.close()
        self._unread.close()

        print("The log, without steps and the rival:")
        for entry in self.entries:
            if entry.verb not in ("steps", "takes", "releases"):
                print(f"{entry.time % 1000:.2f}", *entry[1:])

    def start(self, **variables):
        """Start a container. Its socket accepts connections at once."""
        name = f"replica-{len(self.containers) + 1}"
        (self.dir / name).mkdir()
        path = [self.dir / "bin", Path(sys.executable).parent, os.environ["PATH"]]
        env = {
            "CONCH_ADDR": self.cluster.addr["a"],
            "HOME": self.dir / name,
            "PATH": os.pathsep.join(map(str, path)),
            "PYTHONPATH": os.pathsep.join([str(SOURCE), str(self.dir)]),
            "PYTHONDONTWRITEBYTECODE": "1",
            "SHOP_LOCK": self.lock,
            "SHOP_REPLICA": name,
            **(self.database.variables if self.database else {}),
            **variables,
        }
        if isinstance(self.cluster, Invited):
            self.networks[name] = Network(self.cluster.tcp.values())
            env["CONCH_ADDR"] = self.networks[name].addr
            env["CONCH_CREDENTIAL_FILE"] = self.cluster.credential

        as_root = ["--map-root-user"] if os.geteuid() else []
        with socket.create_server(("127.0.0.1", 0), backlog=256) as listener:
            fd, port = listener.fileno(), listener.getsockname()[1]
            line = [*CONTAINER, *as_root, *self.service.command.format(fd=fd).split()]
            process = subprocess.Popen(line, cwd=self.dir, env=env, pass_fds=[fd])
        self.containers.append(Container(name, process, port))
        return self.containers[-1]

    def background(self, function, *args):
        return self._pool.submit(function, *args)

    def running(self):
        return [container for container in self.containers if not container.has_exited]

    def start_pair(self):
        """Start replicas until two of them serve."""
        for replica in [self.start() for _ in range(2 - len(self.running()))]:
            assert replica.request("GET", "/started")[0] == 200

    def terminate(self, container):
        self.record(container.name, "stops")
        container.signal(signal.SIGTERM)

    @contextlib.contextmanager
    def frozen(self, container):
        """Stop all processes of a container, as a pause of its machine does."""
        processes = _descendants(container.process.pid)
        self.record(container.name, "freezes")
        for pid in processes:
            os.kill(pid, signal.SIGSTOP)
        try:
            yield
        finally:
            for pid in processes:
                os.kill(pid, signal.SIGCONT)

    @contextlib.contextmanager
    def cut_off(self, container):
        """Let nothing pass between a container and the peers. Its other connections work."""
        self.record(container.name, "strands")
        with self.networks[container.name].cut():
            yield

    def kill(self, container):
        self.record(container.name, "strands")
        self.record(container.name, "dies")
        container.signal(signal.SIGKILL)
        self.await_exit(container)

    def replica_of(self, entry):
        return next(replica for replica in self.running() if replica.name == entry.who)

    def await_exit(self, container):
        """Return the exit code."""
        self.until(lambda: container.has_exited, f"{container.name} exits")
        return container.process.returncode

    def finish(self):
        """Stop the remaining replicas, and wait until the lock is free."""
        self._read()
        for container in self.running():
            if not self.find("stops", who=container):
                self.terminate(container)
        self.until(lambda: not self.running() and self.judge.is_settled(), "all has ended")

    @contextlib.contextmanager
    def switch(self, name):
        """Turn on one of the switches that app/shop/work.py describes."""
        (self.dir / name).touch()
        yield
        (self.dir / name).unlink()

    def record(self, who, verb):
        self._log.write(f"{time.time()} {who} {verb}\n".encode())

    def now(self):
        """Return the present position in the log."""
        self._read()
        return len(self.entries)

    def find(self, verb, since=0, who=None):
        """Return the entries with a verb from a position on, of one container or of all."""
        found = [entry for entry in self.entries[since:] if entry.verb == verb]
        return [entry for entry in found if not who or entry.who == who.name]

    def await_entry(self, verb, since, who=None):
        return self.until(lambda: self.find(verb, since, who), f"the log says {verb}")[0]

    def until(self, condition, what):
        """Return the first true result of the condition, unless the judge finds a fault first."""

        def judged():
            self._read()
            return condition()

        return until(judged, what)

    def watch(self, seconds):
        """Give the service the time to do something wrong."""
        end = time.monotonic() + seconds
        self.until(lambda: time.monotonic() > end, "the time is over")

    def require(self, condition, otherwise):
        if not condition:
            raise Fault(otherwise)

    def _read(self):
        for container in self.running():
            if container.process.poll() is not None:
                container.has_exited = True
                self.record(container.name, "exits")

        now = time.time()
        *lines, self._partial = (self._partial + self._unread.read()).split("\n")
        for entry in map(Entry.parse, lines):
            self.entries.append(entry)
            self.judge.read(entry)
        self.judge.advance(now)
        self.require(not self.judge.faults, "; ".join(self.judge.faults))
