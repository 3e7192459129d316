"""The words that the model uses besides plain Python.

The model is never run. translate.py reads it, and gives these words their meaning.
"""

from collections.abc import Callable, Iterable
from typing import TypeVar

T = TypeVar("T")
K = TypeVar("K")
F = TypeVar("F", bound=Callable[..., None])


def step(function: F) -> F:
    """Mark an atomic step. It may happen at any time, with any arguments that it allows."""
    return function


def claim(function: F) -> F:
    """Mark assertions that are to be proved for all arguments."""
    return function


def require(condition: bool, rule: str = "") -> None:
    """Allow a step only if the condition holds. The proof must fail without a named rule."""
    raise NotImplementedError


def obeys(rule: str) -> bool:
    """Return true unless the rule has been removed. The proof must fail without it."""
    raise NotImplementedError


def every(sort: type[T]) -> Iterable[T]:
    """Return all things of a sort. Each statement of a loop acts on all of them at once."""
    raise NotImplementedError


def each(value: T) -> dict[K, T]:
    """Return the initial value of a map that has the same value for every key."""
    raise NotImplementedError
