"""The failover machine."""

import json

import pytest
from peers import ROOT

from conch._failover._events import Action, Event
from conch._failover._failover import Machine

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
