"""Finds the files that a command reads, so that it does not move them away."""

import os
import sys
from collections.abc import Iterator, Mapping
from pathlib import Path


def input_files(*settings: object) -> list[Path]:
    """Return the files that some settings or the command line name, and the imported modules.

    `settings` are nested tables and lists, such as a suite's TOML document. A text counts if it is
    the path of a file, whatever its key.
    """
    words = [word.rpartition("=")[2] for word in sys.argv[1:]]
    # `getattr` could import a lazy module.
    modules = [getattr(each, "__dict__", {}).get("__file__") for each in [*sys.modules.values()]]
    paths = map(os.path.expanduser, dict.fromkeys(_texts_in([settings, words, modules])))
    return [Path(path) for path in paths if os.path.isfile(path)]


def _texts_in(value: object) -> Iterator[str]:
    if isinstance(value, str | os.PathLike):
        yield os.fspath(value)
    elif isinstance(value, Mapping | list | tuple):
        for each in value.values() if isinstance(value, Mapping) else value:
            yield from _texts_in(each)
