"""Keeps the import paths of earlier releases working. `old_names.txt` lists them.

Each top package imports this module, which installs the finder. An old path leads to the very same
module as the new one, unless it is a package or has listed names. Then it gets a stand-in, which
looks up each name where it is today. Classes keep their identity either way.

Under `python -m`, a user's `random.py` would still shadow Python's own here. So this module avoids
`importlib.abc` and `importlib.resources`, which import that and many others.
"""

import os
import sys
from importlib import import_module
from importlib.machinery import ModuleSpec
from importlib.util import find_spec
from types import ModuleType

PATH = os.path.join(os.path.dirname(__file__), "old_names.txt")

with open(PATH, encoding="utf-8") as _file:
    MOVED = dict(line.split() for line in _file if not line.startswith("#"))
    """Today's path of each module or `module:name` that has moved."""

_WITH_MOVED_NAMES = {path.partition(":")[0] for path in MOVED if ":" in path}


def new_name(name: str) -> str | None:
    """Return the name that a module has today, or None if it has not moved."""
    if name in MOVED or "." not in name:
        return MOVED.get(name)
    package, _, module = name.rpartition(".")
    new_package = new_name(package)
    return f"{new_package}.{module}" if new_package else None


class _StandIn(ModuleType):
    """An old package or module whose contents may now be in several places."""

    def __getattr__(self, name: str) -> object:
        if moved := MOVED.get(f"{self.__name__}:{name}"):
            module, _, new = moved.partition(":")
            return getattr(import_module(module), new)
        if name == "__all__":
            return [each for each in dir(self) if not each.startswith("_")]
        if name == "__path__":  # Only an old package has one, and the finder ignores it.
            raise AttributeError(name)
        if hasattr(self, "__path__") and _OldNames().find_spec(f"{self.__name__}.{name}"):
            return import_module(f"{self.__name__}.{name}")
        return getattr(self._successor(), name)

    def __dir__(self) -> list[str]:
        prefix = f"{self.__name__}:"
        listed = [path.removeprefix(prefix) for path in MOVED if path.startswith(prefix)]
        return [*dir(self._successor()), *listed]

    def _successor(self) -> ModuleType:
        assert self.__spec__ is not None
        return import_module(self.__spec__.loader_state)


class _OldNames:
    """Finds and loads a module by its old name."""

    def find_spec(self, name: str, *_: object) -> ModuleSpec | None:
        new = new_name(name)
        try:
            found = new and find_spec(new)
        except ModuleNotFoundError:  # The old package is a plain module today.
            return None
        if not found:
            return None
        has_modules = any(path.startswith(f"{name}.") for path in MOVED)
        is_package = has_modules or found.submodule_search_locations is not None
        return ModuleSpec(name, self, loader_state=new, is_package=is_package)  # type: ignore[arg-type] # See the top.

    def create_module(self, spec: ModuleSpec) -> ModuleType | None:
        is_package = spec.submodule_search_locations is not None
        return _StandIn(spec.name) if is_package or spec.name in _WITH_MOVED_NAMES else None

    def exec_module(self, module: ModuleType) -> None:
        assert module.__spec__ is not None
        if not isinstance(module, _StandIn):
            # An import returns whatever `sys.modules` holds after this call.
            sys.modules[module.__name__] = import_module(module.__spec__.loader_state)


sys.meta_path.insert(0, _OldNames())
