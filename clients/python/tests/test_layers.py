"""The shape of the package, as docs/internals/architecture.md describes it."""

import ast
import graphlib
from importlib.util import resolve_name

from peers import SOURCE

# From the bottom up. The ground and the interface are the modules outside the folders.
LAYERS = ["ground", "_thread", "_wire", "_failover", "_client", "_features", "interface"]
GROUND = {"_arguments", "_clock", "_errors", "_label", "_stack"}
FILES = {
    ".".join(path.relative_to(SOURCE).with_suffix("").parts).removesuffix(".__init__"): path
    for path in SOURCE.glob("conch/**/*.py")
}


def imports_of(path):
    """Return the package's modules that a file imports, even in a function or only for types."""
    package, found = ".".join(path.parent.relative_to(SOURCE).parts), set()
    for node in ast.walk(ast.parse(path.read_text())):
        if isinstance(node, ast.Import):
            found.update(alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            origin = resolve_name("." * node.level + (node.module or ""), package)
            names = (f"{origin}.{alias.name}" for alias in node.names)
            found.update(name if name in FILES else origin for name in names)
    return found & FILES.keys()


IMPORTS = {module: imports_of(path) for module, path in FILES.items()}


def height(module):
    path = FILES[module]
    if path.parent != SOURCE / "conch":
        return LAYERS.index(path.parent.name)
    return LAYERS.index("ground" if path.stem in GROUND else "interface")


def test_no_module_imports_a_higher_layer():
    assert {height(module) for module in FILES} == set(range(len(LAYERS)))
    upwards = [(a, b) for a in IMPORTS for b in IMPORTS[a] if height(a) < height(b)]
    assert not upwards


def test_no_modules_import_each_other():
    graphlib.TopologicalSorter(IMPORTS).prepare()


def test_the_failover_machine_imports_only_its_own_folder():
    machine = {module for module in FILES if module.startswith("conch._failover.")}
    imported = set().union(*(IMPORTS[module] for module in machine))
    assert imported == machine - {"conch._failover._failover"}
