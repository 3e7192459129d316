#!/usr/bin/env python3
"""Proves that a model of relay is safe, and checks the proof itself. See README.md."""

import argparse
import shutil
import sys
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

from replay import replay
from runs import COUNTEREXAMPLES, EXAMPLES
from solver import SolverError, satisfiable
from translate import Assertion, Model, ModelError, Script, apply

# These are the files in invariants/. Each set of claims relies on the sets that it lists.
SETS = {
    "exclusion": (),
    "tokens": ("exclusion",),
    "sharers": ("exclusion", "tokens"),
    "memos": ("exclusion", "tokens"),
}

# A check has a title, and a function that returns what it has shown.
Check = tuple[str, Callable[[], str]]


class CheckError(Exception):
    """A check has failed."""


def load(root: Path) -> Model:
    model = Model([*sorted(root.glob("model/*.py")), *sorted(root.glob("invariants/*.py"))])
    if unchecked := model.claims.keys() - {*SETS, "clocks"}:
        raise CheckError(f"nothing proves the claims in {sorted(unchecked)}; add them to SETS")
    return model


def assertions(script: Script, *files: str, prefix: str = "") -> list[Assertion]:
    claims = [c for file in files for c in script.model.claims[file] if c.startswith(prefix)]
    return [a for c in claims for a in script.assertions(c)]


def violated(script: Script, goals: list[Assertion]) -> list[str]:
    return satisfiable(script, [(a.name, apply("not", a.holds)) for a in goals])


def prove(script: Script, goals: list[Assertion]) -> str:
    if broken := violated(script, goals):
        raise CheckError("does not hold: " + ", ".join(broken))
    return f"{len(goals)} assertions hold"


def refute(script: Script, goals: list[Assertion]) -> str:
    if broken := violated(script, goals):
        return "breaks " + ", ".join(broken)
    raise CheckError("there is no counterexample")


def holds_at_start(model: Model) -> str:
    script = Script(model)
    script.take("assumptions")
    script.start()
    return prove(script, assertions(script, *SETS))


def is_kept(model: Model, step: str, *sets: str) -> str:
    """If all these sets hold before the step, the last one holds after it."""
    script = Script(model)
    script.take("assumptions")
    before = assertions(script, *sets)
    for a in before:
        script.assume(a.holds)
    script.take(step)
    # An assertion that reads nothing that the step writes is still the same formula.
    return prove(script, [a for a in assertions(script, sets[-1]) if a not in before])


def is_needed(model: Model, rule: str) -> str:
    """The rule's run breaks a theorem without the rule, and none with it."""
    if rule not in COUNTEREXAMPLES:
        raise CheckError("add a run for this rule to runs.py")
    control = replay(model, COUNTEREXAMPLES[rule])
    prove(control, assertions(control, *SETS, prefix="theorem_"))
    script = replay(model, COUNTEREXAMPLES[rule], without=rule)
    return refute(script, assertions(script, *SETS, prefix="theorem_"))


def all_steps_happen(model: Model) -> str:
    for title, run in EXAMPLES.items():
        if not satisfiable(replay(model, run), [(title, "true")]):
            raise CheckError(f'the run "{title}" is impossible')
    taken = {word.partition(":")[0] for run in EXAMPLES.values() for word in run.split()}
    if missing := [step for step in model.steps if step not in taken]:
        raise CheckError("no example in runs.py takes " + ", ".join(missing))
    return f"{len(model.steps)} steps"


def all_assertions_apply(model: Model) -> str:
    names = {a.name for a in assertions(Script(model), *SETS)}
    missing = set(names)
    for run in EXAMPLES.values():
        script = replay(model, run)
        cases = [(a.name, a.applies) for a in assertions(script, *SETS) if a.name in missing]
        missing -= set(satisfiable(script, cases))
    if missing:
        raise CheckError("no example in runs.py reaches " + ", ".join(sorted(missing)))
    return f"{len(names)} assertions"


def induction(model: Model) -> Iterator[Check]:
    yield "the initial state", partial(holds_at_start, model)
    for name, others in SETS.items():
        for step in model.steps:
            yield f"{name} after {step}", partial(is_kept, model, step, *others, name)


def clocks(model: Model) -> Iterator[Check]:
    script = Script(model)
    yield "clocks", partial(prove, script, assertions(script, "clocks"))
    for rule in sorted(script.rules):
        broken = Script(model, without=rule)
        yield f'without "{rule}"', partial(refute, broken, assertions(broken, "clocks"))


def rules(model: Model) -> Iterator[Check]:
    script = Script(model)
    for step in model.steps:
        script.take(step)
    for rule in [*COUNTEREXAMPLES, *sorted(script.rules - COUNTEREXAMPLES.keys())]:
        yield f'without "{rule}"', partial(is_needed, model, rule)


def vacuity(model: Model) -> Iterator[Check]:
    yield "every step happens", partial(all_steps_happen, model)
    yield "every assertion applies", partial(all_assertions_apply, model)


GROUPS = {
    "the invariants hold at the start, and every step keeps them": induction,
    "the margins make up for the rates of clocks": clocks,
    "without any one rule, a run breaks a theorem": rules,
    "no step and no invariant is vacuous": vacuity,
}


def passes(check: Check, verbose: bool) -> bool:
    title, function = check
    try:
        shown = function()
    except (CheckError, SolverError) as error:
        print(f"FAIL {title}: {error}", flush=True)
        return False
    if verbose:
        print(f"     {title}: {shown}", flush=True)
    return True


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("-v", "--verbose", action="store_true", help="print every check")
    parser.add_argument("only", nargs="?", default="", help="run the checks with this in the title")
    options = parser.parse_args()
    if not shutil.which("z3"):
        raise CheckError("z3 is not in PATH; on Debian, run `apt install z3`")
    model = load(Path(__file__).parent)
    passed: list[bool] = []
    for summary, group in GROUPS.items():
        results = [passes(c, options.verbose) for c in group(model) if options.only in c[0]]
        if results:
            verdict = "ok  " if all(results) else "FAIL"
            print(f"{verdict} {summary} ({sum(results)} of {len(results)} checks)", flush=True)
        passed += results
    if not passed:
        parser.error(f"no check has {options.only!r} in its title; -v alone lists them")
    return 0 if all(passed) else 1


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (CheckError, ModelError) as problem:
        sys.exit(f"FAIL {problem}")
