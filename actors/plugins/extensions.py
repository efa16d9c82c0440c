"""Finds *extensions* by name: protocols, external systems and services, built-in or a user's own.

An extension is a global of a module, such as `SERVICE`. Its name may be:

- the name of a built-in extension, which any module in the package of its kind defines;
- the name of a user's file in the current folder: `chain` is `chain.py`;
- `my_package.module:ATTRIBUTE`, for any other module.

Stored results hold such names too, and may come from anyone. So a user's extension is imported only
within `importing_users_code`. Everywhere else, `find` returns only what is imported already.
"""

import importlib.util
import os
import pkgutil
import re
import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from functools import cache
from importlib.abc import InspectLoader
from importlib.machinery import ModuleSpec
from pathlib import Path
from types import ModuleType
from typing import Any

from actors.notation.spelling import did_you_mean, find_name
from actors.plugins.user_code import digest_module, find_in_current_folder

_may_import = ContextVar("may_import", default=False)


@contextmanager
def importing_users_code() -> Iterator[None]:
    """Let `find` import a user's extensions in this block. Other threads are not affected.

    Use it only to check what the user has asked to run, and in the workers that run it. Never read
    stored results in the block.
    """
    token = _may_import.set(True)
    try:
        yield
    finally:
        _may_import.reset(token)


class Extensions[Kind]:
    """All extensions of one kind, such as all services.

    A module defines an extension as a global named `attribute`, such as `SERVICE`. The built-in
    ones are in `package`. Each has a `name`, which is the value of the setting that selects it.
    `check` raises ValueError if a user's extension is invalid.
    """

    def __init__(
        self,
        kind: type[Kind],
        package: ModuleType,
        attribute: str,
        check: Callable[[Kind], None] = lambda _: None,
    ) -> None:
        self._kind = kind
        self._package = package
        self._attribute = attribute
        self.noun = attribute.lower()
        self._check = check
        self._imported: dict[str, Kind] = {}
        """The user's extensions that `find` has imported from files."""
        self._loaded: dict[str, Kind] = {}
        """The user's extensions that `load` has made from source texts."""

    def built_in(self) -> dict[str, Kind]:
        """Return the built-in extensions by name, in alphabetical order."""
        package = self._package
        return _import_built_in(package.__name__, tuple(package.__path__), self._attribute)

    def known(self) -> dict[str, Kind]:
        """Return the built-in extensions, and the user's that this process has found before."""
        return {**self.built_in(), **self._imported, **self._loaded}

    def in_current_folder(self) -> list[str]:
        """Return the names of the files in the current folder that define an extension."""
        return [path.stem for path in sorted(Path.cwd().glob("*.py")) if self._is_defined_in(path)]

    def names(self) -> list[str]:
        """Return the names of the extensions in the current folder, and of the built-in ones."""
        return [*self.in_current_folder(), *self.built_in()]

    def has(self, name: str) -> bool:
        """Return whether a name means an extension of this kind. It imports no user's file."""
        is_named = name in self.known() or name.endswith(f":{self._attribute}")
        return is_named or self._is_defined_in(Path(f"{name}.py"))

    def _is_defined_in(self, path: Path) -> bool:
        is_file = os.path.isfile(path) and os.access(path, os.R_OK)
        return is_file and _defines(path.read_text(errors="replace"), self._attribute)

    def name_of(self, label: str) -> str:
        """Return the name for a label such as "S-Paxos", or for the path of a file in this folder.

        An unknown label is returned unchanged.
        """
        path = os.path.expanduser(label)
        if label.endswith(".py") and os.path.isfile(path):
            return self._name_of_file(path) or label
        built_in = self.built_in()
        is_name_already = label in built_in or ":" in label or Path(f"{label}.py").is_file()
        if is_name_already:
            return label
        return find_name(label, [*built_in, *self.in_current_folder()])

    def _name_of_file(self, path: str) -> str:
        """Return the name that selects a file, or "" if it is outside of the current folder."""
        *packages, module = Path(os.path.relpath(path)).with_suffix("").parts
        if ".." in packages:
            return ""
        if packages or module in self.built_in():  # Its plain name would not find it.
            return ".".join([*packages, f"{module}:{self._attribute}"])
        return module

    def find(self, name: str, *, other_names: Callable[[], list[str]] = list) -> Kind:
        """Return an extension by its name, by a user's file name, or by `module:ATTRIBUTE`.

        Raise LookupError, which lists the existing names and `other_names`, if there is none.
        """
        built_in = self.built_in()
        if name in built_in:
            return built_in[name]
        if name in self._loaded:
            return self._loaded[name]
        if name in self._imported and not _may_import.get():
            return self._imported[name]
        if ":" in name:
            return self._import(name)
        if Path(f"{name}.py").is_file():
            if not name.isidentifier():
                why = "its file name may contain only letters, digits and _"
                raise LookupError(f"no {self.noun} {name!r}: {why}")
            return self._import(name)
        names = [*self.names(), *other_names()]
        no_file = f"; there is no {name}.py in this folder" if name.isidentifier() else ""
        hint = did_you_mean(name, names) or no_file
        raise LookupError(f"no {self.noun} {name!r}: there are {', '.join(names)}{hint}")

    def load(self, name: str, source: str) -> Kind:
        """Return the extension that a source text defines, and find it by `name` from now on.

        This needs no file, so it also works in a browser. Raises whatever the code raises,
        TypeError if it defines no extension, and ValueError if that is invalid.
        """
        module = ModuleType(f"{name} from a text")
        sys.modules[module.__name__] = module  # Classes look up their annotations there.
        exec(compile(source, f"{name}.py", "exec"), module.__dict__)  # noqa: S102 - as an import.
        extension = getattr(module, self._attribute, None)
        if not isinstance(extension, self._kind):
            raise TypeError(f"it must define {self._attribute}")
        self._check(extension)
        self._loaded[name] = extension
        return extension

    def digest(self, name: str) -> str:
        """Return a digest of the user's code behind a name; empty for a built-in extension."""
        if name in self.built_in():
            return ""
        path = "" if ":" in name else os.path.abspath(f"{name}.py")
        return digest_module(name.partition(":")[0], path)

    def _import(self, name: str) -> Kind:
        """Import and check a user's extension. Raise LookupError if anything is wrong with it."""
        if not _may_import.get():
            why = "its code is imported only if you name it in a suite or an option"
            raise LookupError(f"no {self.noun} {name!r}: {why}")
        sys.meta_path.append(_CurrentFolder)
        try:
            if ":" in name:
                extension = pkgutil.resolve_name(name)
            else:
                extension = getattr(_import_file(name), self._attribute)
            if isinstance(extension, self._kind):
                self._check(extension)
        except (Exception, SystemExit) as error:  # A user's module may raise anything.
            reason = " ".join(f"{type(error).__name__}: {error}".split())
            raise LookupError(f"no {self.noun} {name!r}: {reason}") from error
        finally:
            sys.meta_path.remove(_CurrentFolder)
        if not isinstance(extension, self._kind):
            raise LookupError(f"no {self.noun} {name!r}: that is a {type(extension).__name__}")
        self._imported[name] = extension
        return extension


def _import_file(name: str) -> ModuleType:
    """Import a file of the current folder by its name, also if Python has a module like `queue`."""
    path = os.path.realpath(f"{name}.py")
    spec = importlib.util.find_spec(name)
    if spec and spec.origin and os.path.realpath(spec.origin) == path:
        return importlib.import_module(name)
    # The plain name leads to another module, or to none.
    unique_name = f"{name} in {path}"
    if unique_name not in sys.modules:
        spec = importlib.util.spec_from_file_location(unique_name, path)
        assert spec is not None
        assert spec.loader is not None
        sys.modules[unique_name] = module = importlib.util.module_from_spec(spec)
        try:
            spec.loader.exec_module(module)
        except BaseException:
            del sys.modules[unique_name]
            raise
    return sys.modules[unique_name]


@cache
def _import_built_in(package: str, path: tuple[str, ...], attribute: str) -> dict[str, Any]:
    """Import all modules below a package that define an attribute; return its values by name."""
    modules = pkgutil.walk_packages(path, f"{package}.")
    names = [module.name for module in modules if _defines(_read_source(module.name), attribute)]
    extensions = [getattr(importlib.import_module(name), attribute) for name in names]
    extensions.sort(key=lambda extension: extension.name)
    by_name = {extension.name: extension for extension in extensions}
    assert len(by_name) == len(extensions), f"two {attribute.lower()}s have the same name"
    return by_name


def _read_source(module: str) -> str:
    spec = importlib.util.find_spec(module)
    assert spec is not None
    assert isinstance(spec.loader, InspectLoader)
    return spec.loader.get_source(module) or ""


def _defines(source: str, attribute: str) -> bool:
    """Return whether a module with this source defines an attribute."""
    return re.search(rf"^{attribute}\b", source, re.MULTILINE) is not None


class _CurrentFolder:
    """Finds modules in the current folder that exist nowhere else.

    It is a finder, not an entry of `sys.path`, because even the last entry would come before
    editable installs. It is active only while an extension is imported. Otherwise a package that
    tries to import an optional module could get a user's file of that name.
    """

    @staticmethod
    def find_spec(name: str, path: Sequence[str] | None, _: object = None) -> ModuleSpec | None:
        """Find a module that is in no package. All others are found next to their package."""
        return find_in_current_folder(name) if path is None else None
