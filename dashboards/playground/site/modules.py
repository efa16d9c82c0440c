"""Finds and packs those of our modules that the playground needs to simulate in a browser."""

import ast
import io
import pkgutil
import tarfile
from collections.abc import Iterator
from contextlib import suppress
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path

_ENTRIES = ("experiments.teaching.play_requests", "paxoscope.protocol")
_FOUND_BY_NAME = ("actors.protocols", "actors.services", "experiments.teaching.exercises.files")
"""Packages whose modules are imported by their names, not by a statement."""
_OURS = ("actors", "experiments", "paxoscope")


def archive() -> bytes:
    """Return the modules as a tar.xz file. The same code gives the same bytes.

    A zip file would be 50% larger, because it compresses each module by itself.
    """
    content = io.BytesIO()
    with tarfile.open(fileobj=content, mode="w:xz") as packed:
        for name, path in sorted(needed().items()):
            ending = "/__init__.py" if path.name == "__init__.py" else ".py"
            source = path.read_bytes()
            # A new entry has neither the time nor the owner of the file, which would vary.
            entry = tarfile.TarInfo(name.replace(".", "/") + ending)
            entry.size = len(source)
            packed.addfile(entry, io.BytesIO(source))
    return content.getvalue()


def needed() -> dict[str, Path]:
    """Return the files of the modules by name, with their packages."""
    found: dict[str, Path] = {}
    waiting = list(_ENTRIES)
    for package in map(import_module, _FOUND_BY_NAME):
        prefix = f"{package.__name__}."
        waiting += [module.name for module in pkgutil.walk_packages(package.__path__, prefix)]
    while waiting:
        name = waiting.pop()
        if name in found:
            continue
        path = _path(name)
        if path is not None:
            found[name] = path
            parent, _, _ = name.rpartition(".")
            waiting += [parent, *_imports(path)]
    # Code in released links imports the exercises through the package that they were in.
    former = _path("experiments.analysis")
    assert former is not None
    return found | {"experiments.analysis": former}


def _path(name: str) -> Path | None:
    """Return the file of one of our modules, or None for any other name."""
    spec = None
    if name.partition(".")[0] in _OURS:
        with suppress(ModuleNotFoundError):  # The name of something in a module.
            spec = find_spec(name)
    return Path(spec.origin) if spec and spec.origin else None


def _imports(path: Path) -> Iterator[str]:
    """Yield what a module imports. A name may be that of a module, or of something in it."""
    nodes: list[ast.AST] = [ast.parse(path.read_bytes())]
    while nodes:
        match node := nodes.pop():
            case ast.If(test=ast.Name("TYPE_CHECKING"), orelse=at_run_time):
                nodes += at_run_time
            case ast.Import(names):
                yield from (alias.name for alias in names)
            case ast.ImportFrom(str(module), names):
                yield module
                yield from (f"{module}.{alias.name}" for alias in names)
            case _:
                nodes += ast.iter_child_nodes(node)
