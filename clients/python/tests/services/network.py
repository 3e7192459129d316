"""Three peers as in production, and a replica's way to them."""

import contextlib
import signal
import socket
import subprocess
import threading

from peers import Cluster, until


class Invited(Cluster):
    """The peers a, b and c, from a founding file, and a credential for the service."""

    def __init__(self, binary, directory, _, flags):
        super().__init__(binary, directory, "abc", flags)
        self.credential = self.dir / "credential"
        invite = [binary, "invite", "--new-cluster", *self.listen.values()]
        (self.dir / "invitation").write_bytes(subprocess.check_output(invite))

    def spawn(self, *names):
        for name in names:
            command = [self.binary, "peer", "--invitation-file", self.dir / "invitation"]
            command += ["--name", name, "--dir", self.dir / name, "--advertise", self.listen[name]]
            command += ["--socket", self.dir / f"{name}.sock", "--serve", self.tcp[name]]
            command += ["--log-level", "error", *self.flags]
            null = subprocess.DEVNULL
            self.processes[name] = subprocess.Popen(command, stdin=null, stdout=null)

    def start(self, *_):
        super().start(*self.addr)
        until(self._is_complete, "the cluster has three voters")

        # The first long lease changes the cluster, which takes a while.
        until(lambda: self.run("lock", "first", "--lease=1m", "-c", "true").returncode == 0)
        invited = self.run("invite", "--client", "shop", "--rights", "take")
        assert invited.returncode == 0, invited.stderr
        self.credential.write_text(invited.stdout)

    def restart_in_turn(self, wait):
        """Restart each peer as soon as the cluster can spare it. wait is like until."""
        for name, process in dict(self.processes).items():
            wait(lambda at=name: not self.run("status", "--can-stop", at=at).returncode, "a spare")
            process.send_signal(signal.SIGTERM)
            wait(lambda process=process: process.poll() is not None, f"peer {name} exits")
            self.spawn(name)
            wait(self._is_complete, f"peer {name} is back")

    def _is_complete(self):
        return all("survives 1 failure" in self.run("status", at=at).stdout for at in self.addr)


class Network:
    """Passes TCP connections on. addr has an address for each of the given ones."""

    def __init__(self, upstreams):
        self._works = threading.Event()
        self._works.set()
        self._listeners = [socket.create_server(("127.0.0.1", 0)) for _ in upstreams]
        self.addr = ",".join("{}:{}".format(*one.getsockname()) for one in self._listeners)
        for listener, upstream in zip(self._listeners, upstreams):
            _start(self._accept, listener, upstream)

    @contextlib.contextmanager
    def cut(self):
        """Hold everything back during the block, even the end of a connection."""
        self._works.clear()
        try:
            yield
        finally:
            self._works.set()

    def close(self):
        for listener in self._listeners:
            listener.shutdown(socket.SHUT_RDWR)
            listener.close()

    def _accept(self, listener, upstream):
        while True:
            _start(self._relay, listener.accept()[0], upstream)

    def _relay(self, near, upstream):
        host, port = upstream.split(":")
        with near, socket.create_connection((host, int(port))) as far:
            answers = _start(self._copy, far, near)
            self._copy(near, far)
            answers.join()

    def _copy(self, source, sink):
        sink.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                self._works.wait()
                sink.sendall(data)

        self._works.wait()
        with contextlib.suppress(OSError):
            sink.shutdown(socket.SHUT_RDWR)


def _start(function, *args):
    """Call a function in a thread, which ends when one of its sockets does."""

    def run():
        with contextlib.suppress(OSError):
            function(*args)

    thread = threading.Thread(target=run, daemon=True)
    thread.start()
    return thread
