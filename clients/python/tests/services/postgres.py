"""The shop's database, in a real PostgreSQL."""

import contextlib
import os
import shutil
import signal
import subprocess
import tempfile
from pathlib import Path

from peers import until

_SCHEMA = """
CREATE TABLE conch_fence (lock TEXT NOT NULL PRIMARY KEY, token BIGINT NOT NULL);
CREATE TABLE customers (id INTEGER PRIMARY KEY, charges INTEGER NOT NULL);
INSERT INTO customers VALUES (7, 0);
"""


class Database:
    def __init__(self, programs, directory):
        self._psql = [programs / "psql", "--no-psqlrc", "--tuples-only"]
        self.variables = {"PGHOST": directory, "PGUSER": "shop", "PGDATABASE": "postgres"}

    def try_query(self, sql):
        command = [*self._psql, "--command", sql]
        return subprocess.run(command, env=self.variables, capture_output=True, text=True)

    def query(self, sql):
        result = self.try_query(sql)
        assert result.returncode == 0, result.stderr
        return result.stdout


@contextlib.contextmanager
def running():
    """Run a server that listens only at a Unix socket, and has the shop's tables."""
    found = sorted(Path("/usr/lib/postgresql").glob("*/bin/initdb")) or [shutil.which("initdb")]
    programs = Path(found[-1]).resolve().parent
    user = None if os.geteuid() else "nobody"  # PostgreSQL refuses to be root.

    with tempfile.TemporaryDirectory() as directory:
        if user:
            shutil.chown(directory, user)
        place = {"cwd": directory, "user": user, "stdout": subprocess.DEVNULL}
        flags = ["--username=shop", "--auth=trust", "--encoding=UTF8", "--no-locale", "--no-sync"]
        subprocess.run([programs / "initdb", *flags, "data"], check=True, **place)

        flags = ["-D", "data", "-k", directory, "--listen_addresses=", "--fsync=off"]
        with subprocess.Popen([programs / "postgres", *flags], **place) as server:
            try:
                database = Database(programs, directory)
                until(lambda: database.try_query("SELECT 1").returncode == 0, "PostgreSQL starts")
                database.query(_SCHEMA)
                yield database
            finally:
                server.send_signal(signal.SIGQUIT)
