"""Finds and packs the modules that the playground needs to simulate in a browser.

`needed` starts at `_ENTRIES` and `_FOUND_BY_NAME`, and follows the import statements in their
source. `archive` packs the result, which the browser's Python unpacks and imports.
"""

import ast
import io
import pkgutil
import tarfile
from collections.abc import Iterator
from contextlib import suppress
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path

_ENTRIES = ("experiments.extras.teaching.play_requests", "paxoscope.protocol")
"""The modules that the page, and the code that a reader writes in it, import directly."""
_FOUND_BY_NAME = (
    "actors.protocols",
    "actors.services",
    "experiments.extras.teaching.exercises.files",
)
"""Packages whose modules are imported by their names, not by a statement."""
_OUR_PACKAGES = ("actors", "experiments", "paxoscope")
_ROOT = Path(__file__).parents[3]


def archive() -> bytes:
    """Return the modules as a tar.xz file. The same code gives the same bytes.

    A zip file would be 50% larger, because it compresses each module by itself.
    """
    content = io.BytesIO()
    with tarfile.open(fileobj=content, mode="w:xz") as packed:
        for path in sorted(needed().values()):
            source = path.read_bytes()
            # A new entry has neither the time nor the owner of the file, which would vary.
            entry = tarfile.TarInfo(path.relative_to(_ROOT).as_posix())
            entry.size = len(source)
            packed.addfile(entry, io.BytesIO(source))
    return content.getvalue()


def needed() -> dict[str, Path]:
    """Return the file of each needed module and of each package above it, by dotted name."""
    paths: dict[str, Path] = {}
    to_visit = list(_ENTRIES)
    for package in map(import_module, _FOUND_BY_NAME):
        prefix = f"{package.__name__}."
        to_visit += [module.name for module in pkgutil.walk_packages(package.__path__, prefix)]
    while to_visit:
        name = to_visit.pop()
        if name in paths:
            continue
        path = _path(name)
        if path is not None:
            paths[name] = path
            parent, _, _ = name.rpartition(".")
            to_visit += [parent, *_imports(path)]
    return paths


def _path(name: str) -> Path | None:
    """Return the file of one of our modules, or None for any other name."""
    spec = None
    if name.partition(".")[0] in _OUR_PACKAGES:
        with suppress(ModuleNotFoundError):  # The name may be that of a class or a function.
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
