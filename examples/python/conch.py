"""Lets programs import conch from this directory. The package is in clients/python."""

import importlib.util
import sys
from pathlib import Path

_source = Path(__file__).resolve().parent / "../../clients/python/src/conch/__init__.py"
_spec = importlib.util.spec_from_file_location(__name__, _source.resolve())
if not _source.is_file() or _spec is None or _spec.loader is None:
    raise ImportError(
        f"{__file__} works only inside the repository of Conch. Remove it, and install the "
        "package in clients/python, or copy the directory clients/python/src/conch in its place"
    )
# The import statement returns what it finds in sys.modules afterwards.
sys.modules[__name__] = importlib.util.module_from_spec(_spec)
_spec.loader.exec_module(sys.modules[__name__])
