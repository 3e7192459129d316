"""The parts of services/test_services.py that need no server: its judge and its files."""

import pytest
from services import files, withdrawn
from services.judge import Entry, Judge

RUN = "{0} a begins w{0}; {0} a ends w{0}"
WITHOUT_LOCK = "a works without the lock, which {} has got"
TAKEN = "the lock stays taken, although nobody works"


@pytest.mark.parametrize(
    ("log", "period", "fault"),
    [
        ("0 a begins w; 1 a steps w; 2 a ends w; 3 rival takes; 4 rival releases", None, None),
        ("0 a begins w; 1 rival takes; 2 a steps w", None, WITHOUT_LOCK.format("rival")),
        ("0 rival takes; 1 a begins w; 2 a ends w", None, WITHOUT_LOCK.format("rival")),
        ("0 a begins w; 1 b begins v; 2 b ends v; 3 a ends w", None, WITHOUT_LOCK.format("b")),
        ("0 a begins w; 1 a exits", None, "the work of a is cut off"),
        ("0 a begins w; 1 a dies; 2 a exits; 99 rival takes", None, None),
        ("; ".join(map(RUN.format, [0, 4, 12])), 4, None),
        ("; ".join(map(RUN.format, [0, 3])), 4, "a period has two runs"),
        ("; ".join(map(RUN.format, [3, 12])), 4, "two periods in a row have no run"),
        ("0 a begins w; 1 a ends w; 30 rival takes", None, TAKEN),
        ("0 a stops; 1 a exits; 30 rival takes", None, TAKEN),
        ("0 peer vanishes; 1 a exits; 30 b serves", None, None),
        ("0 a stops; 1 a begins w", None, "a begins after SIGTERM"),
        ("0 a stops; 1 b serves; 2 a serves", None, "a serves after SIGTERM"),
    ],
)
def test_the_judge(log, period, fault):
    judge = Judge(period)
    for line in log.split(";"):
        judge.read(Entry.parse(line))
    assert judge.faults == ([fault] if fault else [])


@pytest.mark.parametrize("old", [None, *filter(str.isupper, vars(withdrawn))])
def test_the_manual_has_the_recipes(tmp_path, old):
    files.write(tmp_path / "shop", getattr(withdrawn, old) if old else {})
    for file in tmp_path.rglob("*.py"):
        compile(file.read_text(), file.name, "exec")
