"""Digests of a user's own files: they stay the same as long as nothing relevant changes.

The digest of a protocol or service covers the modules of the user's that it imports. Those of
Python, Paxoscope and installed packages have versions instead.
"""

import ast
import importlib.util
import os
import sysconfig
import warnings
from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import lru_cache
from hashlib import blake2b, file_digest
from importlib.machinery import ModuleSpec, PathFinder
from pathlib import Path

_PAXOSCOPE = ("actors", "experiments", "dashboards", "paxoscope")


def digest_file(path: str) -> str:
    """Return the digest of the bytes of a file; raise OSError."""
    return _digest_file(path, file_version(path))


def digest_module(name: str, path: str = "") -> str:
    """Return the digest of a user's module; `path` is its file if that has another name.

    Empty if it is part of Paxoscope or cannot be found. Raise OSError if it cannot be read.
    """
    key = os.getcwd(), name, path
    digests, versions = _KNOWN.get(key, ({}, []))
    if not digests or versions != [*map(file_version, digests)]:
        digests = _digest_modules(name, path)
        _KNOWN[key] = digests, [*map(file_version, digests)]
    return _digest(sorted(digests.values())) if digests else ""


_KNOWN: dict[tuple[str, str, str], tuple[dict[str, str], list[tuple[int, int]]]] = {}
"""The digests of the files of each module, and their versions. A sweep asks for each run."""


def file_version(path: str) -> tuple[int, int]:
    """Return what changes when a file does, or is removed."""
    if not os.path.isfile(path):
        return -1, -1
    found = os.stat(path)
    return found.st_size, found.st_mtime_ns


def _digest_modules(name: str, path: str) -> dict[str, str]:
    """Return the digest of each file of a user's module, and of those that it imports."""
    top = name.partition(".")[0]
    digests: dict[str, str] = {}
    left = [(name, path)]
    while left:
        name, path = left.pop()
        path = path or _path_of(name)
        is_users = path and (name.partition(".")[0] == top or not _is_installed(path))
        if not is_users or path in digests or name.partition(".")[0] in _PAXOSCOPE:
            continue
        source = Path(path).read_bytes()
        # The digest is the same whatever the line ends are.
        digests[path] = _digest(line.rstrip().decode("latin-1") for line in source.splitlines())
        package = name if os.path.basename(path) == "__init__.py" else name.rpartition(".")[0]
        imported = _imports(source, package) if path.endswith(".py") else ()
        left += [(each, "") for each in (package, *imported) if each]
    return digests


def find_in_current_folder(name: str) -> ModuleSpec | None:
    """Find a module, which is in no package, in the current folder."""
    return PathFinder.find_spec(name, [os.getcwd()])


def _path_of(name: str) -> str:
    """Return the file of a module; empty if it has none."""
    spec = _find(name)
    return spec.origin or "" if spec and spec.has_location else ""


def _find(name: str) -> ModuleSpec | None:
    """Find a module as the import of a protocol does, without importing it."""
    parent, _, _ = name.rpartition(".")
    if parent:
        package = _find(parent)
        places = package.submodule_search_locations if package else None
        return PathFinder.find_spec(name, places) if places else None
    with suppress(ValueError):  # `__main__` has no spec.
        return importlib.util.find_spec(name) or find_in_current_folder(name)
    return None


def _is_installed(path: str) -> bool:
    """Return whether a file belongs to Python or to an installed package."""
    is_package = {"site-packages", "dist-packages"} & {*path.split(os.sep)}
    return bool(is_package) or path.startswith(sysconfig.get_path("stdlib") + os.sep)


# --- Reading files ------------------------------------------------------------------------------


@lru_cache(maxsize=256)
def _digest_file(path: str, _: tuple[int, int]) -> str:
    with open(path, "rb") as file:
        return file_digest(file, lambda: blake2b(digest_size=6)).hexdigest()


def _imports(source: bytes, package: str) -> Iterator[str]:
    """Yield the full names of what a module of a package imports, and what may be modules."""
    with suppress(SyntaxError), warnings.catch_warnings():
        warnings.simplefilter("ignore")  # The import shows them.
        for node in ast.walk(ast.parse(source)):
            if isinstance(node, ast.Import):
                yield from (each.name for each in node.names)
            elif isinstance(node, ast.ImportFrom):
                relative = "." * node.level + (node.module or "")
                with suppress(ImportError):  # It leads out of the package.
                    yield (module := importlib.util.resolve_name(relative, package))
                    yield from (f"{module}.{each.name}" for each in node.names)


def _digest(texts: Iterable[str]) -> str:
    return blake2b("\n".join(texts).encode(), digest_size=6).hexdigest()
