"""The failover machine, and the shape of the package around it."""

import ast
import graphlib
import json

import pytest
from peers import ROOT, SOURCE

from conch._events import Action, Event
from conch._failover import Machine

RUNS = sorted((ROOT / "client/internal/failover/testdata").glob("*.jsonl"))


def test_there_are_recorded_runs():
    assert RUNS


@pytest.mark.parametrize("run", RUNS, ids=lambda run: run.stem)
def test_it_replays_the_runs_of_the_go_machine(run):
    machine = Machine()
    for number, line in enumerate(run.read_text().splitlines(), 1):
        step = json.loads(line)
        leases = {int(hold): until for hold, until in step["event"].pop("leases", {}).items()}
        want = [Action(**action) for action in step["actions"]], step["wake"]
        got = machine.step(step["time"], Event(**step["event"], leases=leases))
        assert got == want, f"line {number}"


def test_no_modules_import_each_other():
    imports = {}
    for path in (SOURCE / "conch").glob("*.py"):
        nodes = ast.walk(ast.parse(path.read_text()))  # It also finds imports that are for types.
        imports[path.stem] = {
            node.module or alias.name
            for node in nodes
            if isinstance(node, ast.ImportFrom) and node.level
            for alias in node.names
        }
    assert imports["_failover"] == {"_events", "_failover_pauses", "_failover_state"}
    graphlib.TopologicalSorter(imports).prepare()
