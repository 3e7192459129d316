"""Makes the kind of hold a parameter of a test, as package holdkind does in Go."""

import subprocess

import pytest
from peers import Cluster

import conch

LENGTH = 300
OWNER = "build-17"

# With this mark, lock() and conch lock take each kind of hold in turn, unless they share the lock.
each_kind = pytest.mark.parametrize("kind", ["plain", "lease", "step"], indirect=True)


class Local(Cluster):
    """One peer that offers reservations. It stands in for the peers a, b and c."""

    def spawn(self, name):
        self.tcp = self.addr = dict.fromkeys("abc", self.addr[name])
        command = [self.binary, "init", "--local", "--name", name, "--dir", self.dir / name]
        command += ["--socket", self.dir / f"{name}.sock", "--log-level", "warn", *self.flags]
        null = subprocess.DEVNULL
        self.processes[name] = subprocess.Popen(command, stdin=null, stdout=null)


class Kind:
    """A kind of hold, and a cluster that offers it."""

    def __init__(self, name, cluster):
        self.name, self.cluster = name, cluster

    def arguments(self, lock):
        """Return the arguments for the kind. For a step, reserve the lock until release."""
        if self.name == "step":
            with conch.Conch(self.cluster.addr["a"]) as client:
                client.reservation(lock, owner=OWNER).acquire(LENGTH)
        return {"plain": {}, "lease": {"lease": LENGTH}, "step": {"owner": OWNER}}[self.name]

    def release(self, lock):
        """End the reservation under which steps have run."""
        if self.name == "step":
            with conch.Conch(self.cluster.addr["a"]) as client:
                client.reservation(lock, owner=OWNER).release()

    def make_default(self, monkeypatch):
        def of_kind(plain_lock):
            def lock(client, name, *args, **options):
                if not options.keys() & {"shared", "slots", "lease", "owner"}:
                    options.update(self.arguments(name))
                return plain_lock(client, name, *args, **options)

            return lock

        def run(command, *args, **options):
            flags = self.arguments(args[0]).items() if command == "lock" else ()
            return plain_run(command, *(f"--{k}={v}" for k, v in flags), *args, **options)

        plain_run = self.cluster.run
        monkeypatch.setattr(self.cluster, "run", run)
        for client in conch.Conch, conch.AsyncConch:
            monkeypatch.setattr(client, "lock", of_kind(client.lock))
