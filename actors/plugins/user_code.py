"""Digests of a user's own files, by which a sweep notices that they have changed.

The digest of a protocol or service covers its module, and all modules of the user that it imports,
directly or not. It ignores line ends and trailing spaces. Modules of Python, Paxoscope and
installed packages are left out, because they have versions instead.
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
    digests, versions = _DIGEST_CACHE.get(key, ({}, []))
    if not digests or versions != [file_version(file) for file in digests]:
        digests = _digest_modules(name, path)
        _DIGEST_CACHE[key] = digests, [file_version(file) for file in digests]
    return _digest(sorted(digests.values())) if digests else ""


_DIGEST_CACHE: dict[tuple[str, str, str], tuple[dict[str, str], list[tuple[int, int]]]] = {}
"""Saves reading the same files again for each run of a sweep.

A key is the current folder, and the name and the path of a module. A value is the digest of each of
its files by path, and the `file_version`s that these files had.
"""


def file_version(path: str) -> tuple[int, int]:
    """Return the size of a file and the time of its last change; (-1, -1) if it is missing."""
    if not os.path.isfile(path):
        return -1, -1
    status = os.stat(path)
    return status.st_size, status.st_mtime_ns


def _digest_modules(name: str, path: str) -> dict[str, str]:
    """Return the digest of each file of a user's module and its imports."""
    users_package = name.partition(".")[0]
    digests: dict[str, str] = {}
    pending = [(name, path)]
    while pending:
        name, path = pending.pop()
        path = path or _path_of(name)
        top_package = name.partition(".")[0]
        if not path or path in digests or top_package in _PAXOSCOPE:
            continue
        if top_package != users_package and _is_installed(path):
            continue
        source = Path(path).read_bytes()
        # The digest is the same whatever the line ends are.
        digests[path] = _digest(line.rstrip().decode("latin-1") for line in source.splitlines())
        package = name if os.path.basename(path) == "__init__.py" else name.rpartition(".")[0]
        imported = _imported_names(source, package) if path.endswith(".py") else ()
        pending += [(module, "") for module in (package, *imported) if module]
    return digests


def find_in_current_folder(name: str) -> ModuleSpec | None:
    """Find a module, which is in no package, in the current folder."""
    return PathFinder.find_spec(name, [os.getcwd()])


def _path_of(name: str) -> str:
    """Return the file of a module; empty if it has none."""
    spec = _find_spec(name)
    if spec is None or not spec.has_location:
        return ""
    return spec.origin or ""


def _find_spec(name: str) -> ModuleSpec | None:
    """Find a module as the import of a protocol does, without importing it."""
    parent, _, _ = name.rpartition(".")
    if parent:
        package = _find_spec(parent)
        places = package.submodule_search_locations if package else None
        return PathFinder.find_spec(name, places) if places else None
    with suppress(ValueError):  # `__main__` has no spec.
        return importlib.util.find_spec(name) or find_in_current_folder(name)
    return None


def _is_installed(path: str) -> bool:
    """Return whether a file belongs to Python or to an installed package."""
    folders = path.split(os.sep)
    is_package = "site-packages" in folders or "dist-packages" in folders
    return is_package or path.startswith(sysconfig.get_path("stdlib") + os.sep)


# --- Reading files ------------------------------------------------------------------------------


@lru_cache(maxsize=256)
def _digest_file(path: str, _version: tuple[int, int]) -> str:
    """Return the digest of a file. Its version only tells the cache when the file has changed."""
    with open(path, "rb") as file:
        return file_digest(file, lambda: blake2b(digest_size=6)).hexdigest()


def _imported_names(source: bytes, package: str) -> Iterator[str]:
    """Yield the full names that a module of `package` imports. Some may not be modules."""
    with suppress(SyntaxError), warnings.catch_warnings():
        warnings.simplefilter("ignore")  # The import shows them.
        for node in ast.walk(ast.parse(source)):
            if isinstance(node, ast.Import):
                yield from (alias.name for alias in node.names)
            elif isinstance(node, ast.ImportFrom):
                relative = "." * node.level + (node.module or "")
                with suppress(ImportError):  # It leads out of the package.
                    module = importlib.util.resolve_name(relative, package)
                    yield module
                    yield from (f"{module}.{alias.name}" for alias in node.names)


def _digest(texts: Iterable[str]) -> str:
    return blake2b("\n".join(texts).encode(), digest_size=6).hexdigest()
