"""Translates the model, a small subset of Python, into SMT-LIB.

A class is an uninterpreted sort, and a field is a function of that sort. An assignment
defines a new version of the function. Calls are inlined. Any other syntax is an error.
"""

import ast
import itertools
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from pathlib import Path

BUILT_IN = {"bool": "Bool", "int": "Int", "float": "Real"}
OPERATORS: dict[type[ast.AST], str] = {
    ast.And: "and",
    ast.Or: "or",
    ast.Add: "+",
    ast.Sub: "-",
    ast.Mult: "*",
    ast.Eq: "=",
    ast.NotEq: "distinct",
    ast.Lt: "<",
    ast.LtE: "<=",
    ast.Gt: ">",
    ast.GtE: ">=",
}
GLOBALS = "World"  # This class is no sort: its fields exist once.


class ModelError(Exception):
    """The model says something that has no translation."""

    def __init__(self, node: ast.stmt | ast.expr, problem: str) -> None:
        super().__init__(f"line {node.lineno}: {problem}: {ast.unparse(node).splitlines()[0]}")


def apply(function: str, *arguments: object) -> str:
    return f"({function} {' '.join(map(str, arguments))})" if arguments else function


def conjunction(parts: Iterable[object]) -> str:
    return apply("and", "true", *parts)


@dataclass(frozen=True)
class Value:
    """An SMT term, or a map that still lacks keys of the given sorts."""

    head: str
    sort: str = "Bool"
    keys: tuple[str, ...] = ()
    arguments: tuple["Value", ...] = ()

    def at(self, *keys: "Value") -> "Value":
        return replace(self, keys=self.keys[len(keys) :], arguments=self.arguments + keys)

    def __str__(self) -> str:
        return apply(self.head, *self.arguments)


def typed(name: str, annotation: ast.expr | None, keys: tuple[str, ...] = ()) -> Value:
    match annotation:
        case ast.Name(sort):
            return Value(name, BUILT_IN.get(sort, sort), keys)
        case ast.Subscript(ast.Name("dict"), ast.Tuple([ast.Name(key), value])):
            return typed(name, value, (*keys, key))
    raise TypeError(f"{name} needs a type: bool, int, float, a class or a dict")


def binders(variables: Iterable[Value]) -> str:
    return "(" + " ".join(f"({v} {v.sort})" for v in variables) + ")"


class Model:
    """The classes and functions of some files, which share one namespace."""

    def __init__(self, paths: Iterable[Path]) -> None:
        self.sorts: list[str] = []
        self.fields: dict[str, Value] = {}
        self.initial: dict[str, ast.expr] = {}
        self.functions: dict[str, ast.FunctionDef] = {}
        self.steps: list[str] = []
        self.claims: dict[str, list[str]] = {}  # The key is the stem of the file's name.
        for path in paths:
            for node in ast.parse(path.read_text(), path).body:
                match node:
                    case ast.ClassDef(bases=[]):
                        self.add_class(node)
                    case ast.FunctionDef():
                        self.add_function(node, path.stem)
                    case ast.ImportFrom() | ast.Expr(ast.Constant()):
                        pass
                    case _:
                        raise ModelError(node, f"{path.name} may only define classes and functions")

    def add_class(self, node: ast.ClassDef) -> None:
        keys = () if node.name == GLOBALS else (node.name,)
        self.sorts += keys
        for member in node.body:
            match member:
                case ast.AnnAssign(ast.Name(attribute), annotation, initial):
                    name = f"{node.name}.{attribute}"
                    self.fields[name] = typed(name, annotation, keys)
                    if initial:
                        self.initial[name] = initial
                case ast.Expr(ast.Constant()):
                    pass
                case _:
                    raise ModelError(member, "a class may only have typed fields")

    def add_function(self, node: ast.FunctionDef, file: str) -> None:
        if self.functions.setdefault(node.name, node) is not node:
            raise ModelError(node, f"{node.name} is defined twice")
        match node.decorator_list:
            case [ast.Name("step")]:
                self.steps.append(node.name)
            case [ast.Name("claim")]:
                self.claims.setdefault(file, []).append(node.name)
            case [other, *_]:
                raise ModelError(other, "use either @step or @claim")


@dataclass(frozen=True)
class Scope:
    """What surrounds a statement: names, quantified variables, and the conditions of ifs."""

    names: dict[str, Value] = field(default_factory=dict)
    variables: tuple[Value, ...] = ()
    conditions: tuple[str, ...] = ()

    def bind(self, name: str, annotation: ast.expr | None) -> "Scope":
        # The depth in the name keeps an inlined function from capturing the variable.
        variable = typed(f"{name}?{len(self.variables)}", annotation)
        return Scope({**self.names, name: variable}, (*self.variables, variable), self.conditions)

    def given(self, condition: object) -> "Scope":
        return Scope(dict(self.names), self.variables, (*self.conditions, str(condition)))


@dataclass(frozen=True)
class Assertion:
    """An assert statement as two closed formulas: it holds, and it applies to something."""

    name: str
    holds: str
    applies: str


class Script:
    """An SMT-LIB script that starts in an arbitrary state, and follows it through steps.

    If sizes are given, each sort has that many elements, and quantifiers are written out.
    The rule named by `without` is removed.
    """

    def __init__(self, model: Model, sizes: Mapping[str, int] | None = None, without: str = ""):
        self.model, self.without = model, without
        self.elements = {s: [f"{s}{i}" for i in range(n)] for s, n in (sizes or {}).items()}
        self.state = dict(model.fields)
        self.rules: set[str] = set()  # These rules have been met so far.
        self.lines = [
            f"(declare-datatypes () ({apply(s, *self.elements[s])}))"
            if sizes
            else f"(declare-sort {s} 0)"
            for s in model.sorts
        ]
        for value in self.state.values():
            self.declare(value)

    def declare(self, value: Value) -> Value:
        self.lines.append(f"(declare-fun {value} ({' '.join(value.keys)}) {value.sort})")
        return value

    def assume(self, formula: str) -> None:
        self.lines.append(apply("assert", formula))

    def start(self) -> None:
        """Give the fields their initial values."""
        for name, initial in self.model.initial.items():
            self.define(name, self.value(initial, Scope()))

    def take(self, step: str, **given: str) -> None:
        """Take a step. The arguments that are not given are any that it allows."""
        node, scope = self.model.functions[step], Scope()
        for a in node.args.args:
            if a.arg in given:
                scope.names[a.arg] = typed(given[a.arg], a.annotation)
            else:
                scope.names[a.arg] = self.declare(typed(f"{a.arg}!{len(self.lines)}", a.annotation))
        if self.block(node.body, scope):
            raise ModelError(node, f"move the assertions of {step} into a claim")

    def assertions(self, claim: str) -> list[Assertion]:
        """Return what a claim says about the current state."""
        node, scope, length = self.model.functions[claim], Scope(), len(self.lines)
        for a in node.args.args:
            scope = scope.bind(a.arg, a.annotation)
        found = self.block(node.body, scope)
        if not found or len(self.lines) != length:
            raise ModelError(node, f"{claim} must assert something, and change or require nothing")
        return [replace(a, name=f"{claim} ({a.name})") for a in found]

    def forall(self, variables: tuple[Value, ...], body: object) -> str:
        if not variables:
            return str(body)
        if not self.elements:
            return apply("forall", binders(variables), body)
        cases = itertools.product(
            *([f"({v} {e})" for e in self.elements[v.sort]] for v in variables)
        )
        return conjunction(f"(let ({' '.join(case)}) {body})" for case in cases)

    def closed(self, scope: Scope, body: object) -> str:
        return self.forall(scope.variables, apply("=>", conjunction(scope.conditions), body))

    def obeys(self, rule: str) -> bool:
        self.rules.add(rule)
        return rule != self.without

    def block(self, body: list[ast.stmt], scope: Scope) -> list[Assertion]:
        return [found for node in body for found in self.statement(node, scope)]

    def statement(self, node: ast.stmt, scope: Scope) -> list[Assertion]:
        match node:
            case ast.Expr(ast.Constant()):
                pass
            case ast.Assert(test):
                holds = self.closed(scope, self.value(test, scope))
                applies = apply("not", self.closed(scope, "false"))
                return [Assertion(f"line {node.lineno}", holds, applies)]
            case ast.Assign([ast.Name(name)], value) if name not in scope.names:
                scope.names[name] = self.value(value, scope)
            case ast.Assign([ast.Attribute() | ast.Subscript() as target], value):
                self.assign(target, self.value(value, scope), scope)
            case ast.If(test, body, otherwise):
                condition = self.value(test, scope)
                found = self.block(body, scope.given(condition))
                return found + self.block(otherwise, scope.given(apply("not", condition)))
            case ast.For(ast.Name(name), ast.Call(ast.Name("every"), [sort]), body, []):
                return self.block(body, scope.bind(name, sort))
            case ast.Expr(ast.Call(ast.Name("require"), [test, *rule], [])):
                if not rule or self.obeys(ast.literal_eval(rule[0])):
                    self.assume(self.closed(scope, self.value(test, scope)))
            case ast.Expr(ast.Call() as call):
                return self.block(*self.inline(call, scope))
            case _:
                raise ModelError(node, "this statement is not part of the notation")
        return []

    def assign(self, target: ast.expr, value: Value, scope: Scope) -> None:
        place = self.value(target, scope)
        name = place.head.partition("!")[0]
        if self.state.get(name, Value("")).head != place.head or place.keys:
            raise ModelError(target, "assign to one element of a field")
        if not set(scope.variables) <= set(place.arguments):
            raise ModelError(target, "use each loop variable as a key")
        keys = self.keys(name)
        here = [apply("=", k, a) for k, a in zip(keys, place.arguments, strict=True)]
        new = apply(
            "ite", conjunction([*here, *scope.conditions]), value, self.state[name].at(*keys)
        )
        for variable in scope.variables:
            new = f"(let (({variable} {keys[place.arguments.index(variable)]})) {new})"
        self.define(name, new)

    def keys(self, name: str) -> list[Value]:
        return [Value(f"?{i}", sort) for i, sort in enumerate(self.state[name].keys)]

    def define(self, name: str, body: object) -> None:
        new = self.state[name] = replace(self.state[name], head=f"{name}!{len(self.lines)}")
        keys = self.keys(name)
        if self.elements:  # z3 would take too long to expand the definitions of a whole run.
            self.assume(self.forall(tuple(keys), apply("=", self.declare(new).at(*keys), body)))
        else:
            self.lines.append(apply("define-fun", new, binders(keys), new.sort, body))

    def inline(self, call: ast.Call, scope: Scope) -> tuple[list[ast.stmt], Scope]:
        node = self.model.functions.get(ast.unparse(call.func))
        if not node or call.keywords or len(call.args) != len(node.args.args):
            raise ModelError(call, "call a function of the model, with positional arguments")
        names = {
            p.arg: self.value(a, scope) for p, a in zip(node.args.args, call.args, strict=True)
        }
        return node.body, replace(scope, names=names)

    def value(self, node: ast.expr, scope: Scope) -> Value:
        def of(part: ast.expr) -> Value:
            return self.value(part, scope)

        match node:
            case ast.Constant(bool() | int() | float() as constant):
                return Value(str(constant).lower(), BUILT_IN[type(constant).__name__])
            case ast.Name(name) if name in scope.names:
                return scope.names[name]
            case ast.Attribute(ast.Name(name), attribute) if f"{name}.{attribute}" in self.state:
                return self.state[f"{name}.{attribute}"]
            case ast.Attribute(owner, attribute) if f"{of(owner).sort}.{attribute}" in self.state:
                return self.state[f"{of(owner).sort}.{attribute}"].at(of(owner))
            case ast.Subscript(owner, key):
                return of(owner).at(of(key))
            case ast.UnaryOp(ast.Not(), operand):
                return Value(apply("not", of(operand)))
            case ast.BoolOp(connective, parts):
                return Value(apply(OPERATORS[type(connective)], *map(of, parts)))
            case ast.BinOp(left, operator, right) if type(operator) in OPERATORS:
                return Value(apply(OPERATORS[type(operator)], of(left), of(right)), of(left).sort)
            case ast.Compare(left, tests, rest) if all(type(t) in OPERATORS for t in tests):
                pairs = zip(tests, itertools.pairwise(map(of, [left, *rest])), strict=True)
                return Value(conjunction(apply(OPERATORS[type(t)], *pair) for t, pair in pairs))
            case ast.IfExp(test, then, otherwise):
                return Value(apply("ite", of(test), of(then), of(otherwise)), of(then).sort)
            case ast.Call(ast.Name("max" | "min" as name), [left, right], []):
                a, b = of(left), of(right)
                return Value(apply("ite", apply(">" if name == "max" else "<", a, b), a, b), a.sort)
            case ast.Call(ast.Name("each"), [element], []):
                return of(element)
            case ast.Call(ast.Name("obeys"), [ast.Constant(str(rule))], []):
                return Value(str(self.obeys(rule)).lower())
            case ast.Call():
                match self.inline(node, scope):
                    case ([ast.Return(r)] | [ast.Expr(ast.Constant()), ast.Return(r)], inner) if r:
                        return self.value(r, inner)
        raise ModelError(node, "this expression is not part of the notation")
