"""Lets a package export names without importing them until they are used (PEP 562).

The package lists its exports once, as absolute imports under `if TYPE_CHECKING:`, without renaming
them. This module reads them from its source. Importing them all would load pandas and Plotly with
any module of the package. That takes a second, even for `paxoscope --help`, and fails in a browser,
whose Python has neither.
"""

import sys
from _ast import If, ImportFrom, Module, PyCF_ONLY_AST  # A user's `ast.py` could shadow `ast`.
from collections.abc import Callable
from functools import cache
from importlib import import_module


def exports_of(package: str) -> tuple[Callable[[str], object], Callable[[], list[str]]]:
    """Return `__getattr__` and `__dir__` for a package."""

    def find(name: str) -> object:
        modules = _defining_modules(package)
        if name == "__all__":
            return sorted(modules)
        if name not in modules:
            raise AttributeError(f"module {package!r} has no attribute {name!r}")
        return getattr(import_module(modules[name]), name)

    return find, lambda: [*vars(sys.modules[package]), *_defining_modules(package)]


@cache
def _defining_modules(package: str) -> dict[str, str]:
    """Return the module of each name that a package imports under `if TYPE_CHECKING:`."""
    path = str(sys.modules[package].__file__)
    with open(path, "rb") as file:
        tree = compile(file.read(), path, "exec", PyCF_ONLY_AST)
    assert isinstance(tree, Module)
    statements = (each for node in tree.body if isinstance(node, If) for each in node.body)
    imports = [each for each in statements if isinstance(each, ImportFrom)]
    return {alias.name: str(each.module) for each in imports for alias in each.names}
