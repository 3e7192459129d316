#!/usr/bin/env python3
"""Proves that a model of relay is safe, and checks the proof itself. See README.md."""

import argparse
import sys
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

from solver import SolverError, satisfiable
from translate import Assertion, Model, ModelError, Script, apply

# Each set of invariants may rely on the sets before it.
SETS = ("exclusion", "tokens", "sharers")

# A check has a title, and a function that returns what it has shown.
Check = tuple[str, Callable[[], str]]


class CheckError(Exception):
    """A check has failed."""


def small(model: Model) -> dict[str, int]:
    """Return the sizes among which examples are looked for. The proof has no such bound."""
    return dict.fromkeys(model.sorts, 2)


def begin(model: Model, sizes: dict[str, int] | None = None, without: str = "") -> Script:
    script = Script(model, sizes, without)
    script.take("assumptions")
    return script


def assertions(script: Script, *files: str) -> list[Assertion]:
    return [a for file in files for c in script.model.claims[file] for a in script.assertions(c)]


def violated(script: Script, goals: list[Assertion]) -> list[str]:
    return satisfiable(script, [(a.name, apply("not", a.holds)) for a in goals])


def prove(script: Script, goals: list[Assertion]) -> str:
    if broken := violated(script, goals):
        raise CheckError("does not hold: " + ", ".join(broken))
    return f"{len(goals)} assertions hold"


def after_step(script: Script, step: str, *sets: str) -> list[Assertion]:
    """Assume the sets and take the step. Return what it may have broken of the last set."""
    before = assertions(script, *sets)
    for a in before:
        script.assume(a.holds)
    script.take(step)
    return [a for a in assertions(script, sets[-1]) if a not in before]


def induction(model: Model) -> Iterator[Check]:
    """the invariants hold at the start, and every step keeps them"""

    def at_start(file: str) -> str:
        script = begin(model)
        script.start()
        return prove(script, assertions(script, file))

    def kept(step: str, *sets: str) -> str:
        script = begin(model)
        return prove(script, after_step(script, step, *sets))

    for i, name in enumerate(SETS):
        yield f"{name} at the start", partial(at_start, name)
        for step in model.steps:
            yield f"{name} after {step}", partial(kept, step, *SETS[: i + 1])


def clocks(model: Model) -> Iterator[Check]:
    """the margins make up for the rates of clocks, and are needed"""

    def needed(rule: str) -> str:
        script = Script(model, without=rule)
        if broken := violated(script, assertions(script, "clocks")):
            return f"breaks {broken[0]}"
        raise CheckError("there is no counterexample")

    script = Script(model)
    yield "clocks", partial(prove, script, assertions(script, "clocks"))
    for rule in sorted(script.rules):
        yield f'without "{rule}"', partial(needed, rule)


def rules(model: Model) -> Iterator[Check]:
    """without any one rule, a step breaks an invariant"""

    def needed(rule: str, steps: list[str]) -> str:
        for i in range(len(SETS)):
            for step in steps:
                script = begin(model, small(model), rule)
                for a in assertions(script, *SETS[i + 1 :]):
                    script.assume(a.holds)
                if broken := violated(script, after_step(script, step, *SETS[: i + 1])):
                    return f"{step} breaks {broken[0]}"
        raise CheckError("there is no counterexample")

    users: dict[str, list[str]] = {}
    for step in model.steps:
        script = Script(model)
        script.take(step)
        for rule in sorted(script.rules):
            users.setdefault(rule, []).append(step)
    for rule, steps in users.items():
        yield f'without "{rule}"', partial(needed, rule, steps)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("-v", "--verbose", action="store_true", help="print every check")
    parser.add_argument("only", nargs="?", default="", help="run the checks with this in the title")
    options = parser.parse_args()
    root = Path(__file__).parent
    model = Model([*sorted(root.glob("model/*.py")), *sorted(root.glob("invariants/*.py"))])
    passed: list[bool] = []
    for group in (induction, clocks, rules):
        results = [run(c, options.verbose) for c in group(model) if options.only in c[0]]
        if results:
            verdict = "ok  " if all(results) else "FAIL"
            print(f"{verdict} {group.__doc__} ({sum(results)} of {len(results)})", flush=True)
        passed += results
    if not passed:
        parser.error(f"no check has {options.only!r} in its title; -v lists them")
    return 0 if all(passed) else 1


def run(check: Check, verbose: bool) -> bool:
    title, function = check
    try:
        shown = function()
    except CheckError as error:
        print(f"FAIL {title}: {error}", flush=True)
        return False
    except SolverError as error:
        raise SolverError(f"{title}: {error}") from None
    if verbose:
        print(f"     {title}: {shown}", flush=True)
    return True


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (ModelError, SolverError) as problem:
        sys.exit(f"FAIL {problem}")
