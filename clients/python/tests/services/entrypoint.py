"""The events that the entrypoint meets. Each brings the database a few releases forward."""

import contextlib
import sqlite3

_MIGRATION = """
from django.db import migrations
from shop.migrating import step

class Migration(migrations.Migration):
    dependencies, replaces = {dependencies}, {replaces}
    operations = [migrations.RunPython(step)]
    operations += [migrations.RunSQL(f"create table step{{n}} (x)") for n in {steps}]
"""


def _steps_taken(stage):
    with contextlib.closing(sqlite3.connect(stage.dir / "db")) as db:
        return db.execute("select count(*) from sqlite_master where name like 'step%'").fetchone()[
            0
        ]


def _start(stage, steps, squashed=0, keeps_originals=True):
    """Start a release with so many steps, of which the first ones may be squashed."""
    package = stage.dir / f"release{len(stage.containers)}"
    package.mkdir()
    (package / "__init__.py").touch()

    def write(name, steps, after=(), replaces=()):
        dependencies, replaces = ([("shop", n) for n in names] for names in (after, replaces))
        text = _MIGRATION.format(dependencies=dependencies, replaces=replaces, steps=steps)
        (package / f"{name}.py").write_text(text)

    names = [f"step{n}" for n in range(steps)] if keeps_originals else []
    for n, name in enumerate(names):
        write(name, [n], after=names[n - 1 : n])
    if squashed:
        write("squashed", list(range(squashed)), replaces=names[:squashed])
    return stage.start(SHOP_MIGRATIONS=package.name)


def _require_serving(stage, container, steps):
    stage.await_exit(container)
    stage.require(stage.find("serves", who=container), f"{container.name} does not start")
    stage.require(_steps_taken(stage) == steps, f"{container.name} starts before its migration")


def _require_exit(stage, container, code):
    got = stage.await_exit(container)
    stage.require(not stage.find("serves", who=container), f"{container.name} starts")
    stage.require(got == code, f"{container.name} exits with {got}")


@contextlib.contextmanager
def _during_a_migration(stage, steps):
    with stage.switch("slow"):
        since, container = stage.now(), _start(stage, steps)
        stage.await_entry("steps", since, container)
        yield container


def three_start_together(stage):
    steps = _steps_taken(stage) + 1
    for container in [_start(stage, steps) for _ in range(3)]:
        _require_serving(stage, container, steps)


def nothing_to_do(stage):
    steps = _steps_taken(stage)
    container = _start(stage, steps)
    _require_serving(stage, container, steps)
    stage.require(stage.find("begins", who=container), f"{container.name} skips migrate")


def term_while_it_waits(stage):
    def waits():
        labels = [waiter["label"] for waiter in stage.cluster.why(stage.lock).get("waiters") or []]
        return any("rival" not in label for label in labels)

    steps = _steps_taken(stage) + 1
    with _during_a_migration(stage, steps) as first:
        second = _start(stage, steps + 1)
        stage.until(waits, "the second container waits")
        stage.terminate(second)
        stage.watch(1)
    _require_exit(stage, second, 143)
    _require_serving(stage, first, steps)


def term_while_it_migrates(stage):
    steps = _steps_taken(stage) + 1
    with _during_a_migration(stage, steps) as first:
        stage.terminate(first)
        _require_exit(stage, first, 143)
    stage.until(stage.judge.is_settled, "the lock is free")
    _require_serving(stage, _start(stage, steps), steps)


def a_failure(stage):
    """The migration exits with a code that Conch uses, too."""
    steps = _steps_taken(stage) + 1
    with stage.switch("fail"):
        _require_exit(stage, _start(stage, steps), 1)
    _require_serving(stage, _start(stage, steps), steps)


def a_long_migration(stage):
    """The old release starts meanwhile. The new one waits, however often its wait runs out."""
    steps = _steps_taken(stage)
    with _during_a_migration(stage, steps + 1) as first:
        second = _start(stage, steps + 1)
        _require_serving(stage, _start(stage, steps), steps)
        stage.watch(1.5)
        stage.require(not second.has_exited, f"{second.name} does not wait")
    for container in first, second:
        _require_serving(stage, container, steps + 1)


def a_squash(stage):
    """One release adds a squashed migration, and the next one deletes the originals."""
    steps = _steps_taken(stage) + 2
    _require_serving(stage, _start(stage, steps), steps)
    _require_serving(stage, _start(stage, steps, squashed=steps), steps)
    _require_serving(stage, _start(stage, steps, squashed=steps, keeps_originals=False), steps)


def no_peer(stage):
    """Only the container with an up-to-date database starts. The peer is gone for good."""
    stage.until(stage.judge.is_settled, "the lock is free")
    stage.dismiss_rival()
    stage.cluster.stop()
    stage.record("peer", "vanishes")

    steps, since = _steps_taken(stage), stage.now()
    newer = _start(stage, steps + 1)
    _require_serving(stage, _start(stage, steps), steps)
    stage.watch(1.5)
    stage.terminate(newer)
    _require_exit(stage, newer, 143)
    stage.require(not stage.find("begins", since), "migrate runs without a peer")
