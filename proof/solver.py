"""Asks the program z3 whether formulas can be satisfied."""

import subprocess

from translate import Script

# This limits the work for one formula. z3 counts steps, not seconds, so the answer does
# not depend on the speed of the machine.
RLIMIT = 20_000_000


class SolverError(Exception):
    """z3 gave no answer. That counts neither as a proof nor as a counterexample."""


def satisfiable(script: Script, formulas: list[tuple[str, str]]) -> list[str]:
    """Take pairs of a name and a formula. Return the names of those that the script allows."""
    if not formulas:
        return []
    check = f"(set-option :rlimit {RLIMIT}) (check-sat) (set-option :rlimit 0)"
    text = "\n".join(script.lines + [f"(push) (assert {f}) {check} (pop)" for _, f in formulas])
    z3 = subprocess.run(["z3", "-in"], input=text, text=True, capture_output=True, check=False)
    answers = z3.stdout.splitlines()
    if z3.returncode != 0 or len(answers) != len(formulas):
        raise SolverError(f"z3 ended with status {z3.returncode}: {z3.stdout}{z3.stderr}")
    named = [(name, answer) for (name, _), answer in zip(formulas, answers, strict=True)]
    if undecided := [name for name, answer in named if answer not in ("sat", "unsat")]:
        raise SolverError(f"z3 could not decide {', '.join(undecided)}")
    return [name for name, answer in named if answer == "sat"]
