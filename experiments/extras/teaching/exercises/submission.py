"""Loads the protocol in a student's file, and reports a mistake in the file with its line.

`decode` turns the file's bytes into text, and `load` checks that text and executes it. After the
test cases, `Submission.check_shared` detects replicas that have communicated through a global
variable, which works only because all simulated replicas run in one process.

A file may import only what protocols need. So it cannot accidentally read a clock, write files or
change the judge that grades it. Only `sandbox` protects from an attacker.
"""

import ast
import re
import sys
from collections.abc import (
    Collection,
    Iterator,
    Mapping,
    MutableMapping,
    MutableSequence,
    MutableSet,
)
from importlib.util import decode_source
from types import ModuleType
from typing import NamedTuple

from actors.protocols.registry import PROTOCOLS
from actors.protocols.types import format_error
from experiments.extras.teaching.exercises.catalogue import Exercise

_ALLOWED_STANDARD_MODULES = {
    *("__future__", "bisect", "collections", "collections.abc", "dataclasses", "enum"),
    *("functools", "heapq", "itertools", "math", "operator", "typing"),
}
_ALLOWED_PROJECT_MODULES = {
    *("actors.protocols.messages", "actors.protocols.node", "actors.protocols.types"),
    *("actors.protocols.log.replica", "actors.protocols.registry"),
    *("experiments.extras.teaching.exercises.paxos", "paxoscope.protocol"),
}
_FORBIDDEN_NAMES = {
    *("PROTOCOLS", "__import__", "breakpoint", "compile", "delattr", "eval", "exec", "exit"),
    *("getattr", "globals", "input", "open", "quit", "setattr", "vars"),
}
_MUTABLE_TYPES = (MutableMapping, MutableSequence, MutableSet)


class Mistake(Exception):  # noqa: N818 - a student's mistake is no error of this program.
    """What is wrong with a file, in one sentence, and the line if it is known."""

    def __init__(self, reason: str, line: int | None = None) -> None:
        super().__init__(reason)
        self.line = line


class Submission(NamedTuple):
    """A student's file after it has been executed as a module."""

    module: ModuleType
    shared: dict[str, str]
    """The initial `repr` of each mutable global or class-level collection, by its name."""

    def check_shared(self, source: str) -> None:
        """Raise Mistake if replicas have shared data without sending it."""
        for name, contents in _snapshot_shared_collections(self.module).items():
            if contents != self.shared.get(name):
                variable = name.rpartition(".")[2]  # Without the name of its class.
                uses = (node for node in ast.walk(ast.parse(source)) if isinstance(node, ast.Name))
                line = next((use.lineno for use in uses if use.id == variable), None)
                raise Mistake(
                    f"all replicas share the variable {variable}, but real hosts share no memory: "
                    f"create it in __init__, as self.{variable}",
                    line,
                )


def decode(content: bytes) -> str:
    """Return the text of a file, by Python's rules for source files. Raises Mistake."""
    try:
        return decode_source(content)
    except UnicodeDecodeError as error:
        line = error.object.count(b"\n", 0, error.start) + 1
        raise Mistake(f"the file is not {error.encoding} text: save it as UTF-8", line) from error
    except (SyntaxError, UnicodeError, LookupError) as error:
        raise Mistake(f"the file is not UTF-8 text ({error}): save it as UTF-8") from error


def load(exercise: Exercise, source: str) -> Submission:
    """Check and execute a file, and register its protocol as `exercise.name`. Raises Mistake."""
    try:
        tree = ast.parse(source)
    except (SyntaxError, ValueError, RecursionError, MemoryError) as error:
        line = getattr(error, "lineno", None)
        raise Mistake(f"syntax error: {getattr(error, 'msg', error)}", line) from error
    _check_imports_and_names(tree, exercise)
    if exercise.methods:
        _check_methods(tree, exercise.methods)
    try:
        PROTOCOLS.load(exercise.name, source)
    except Exception as error:
        raise Mistake(format_error(error), line_of(error, exercise)) from error
    module = sys.modules[f"{exercise.name} from a text"]  # Created by `PROTOCOLS.load`.
    return Submission(module, _snapshot_shared_collections(module))


def _check_imports_and_names(tree: ast.Module, exercise: Exercise) -> None:
    """Raise Mistake if a file uses a forbidden module, name or attribute."""
    # A student may import what the handed-out file imports. Other exercises may contain a solution.
    handed_out_imports = re.findall(r"\nfrom (\S+) import", exercise.source)
    allowed_modules = {*_ALLOWED_STANDARD_MODULES, *_ALLOWED_PROJECT_MODULES, *handed_out_imports}
    for node in ast.walk(tree):
        if forbidden := next(_forbidden_uses(node, allowed_modules), None):
            raise Mistake(f"a replica may not use {forbidden}", getattr(node, "lineno", None))


def _forbidden_uses(node: ast.AST, allowed_modules: Collection[str]) -> Iterator[str]:
    """Yield the forbidden modules, names and attributes that one syntax node uses."""
    match node:
        case ast.Import(names):
            yield from (
                alias.name for alias in names if alias.name not in _ALLOWED_STANDARD_MODULES
            )
        case ast.ImportFrom(module, names):
            if module not in allowed_modules:
                yield module or "relative imports"
            yield from (
                alias.name for alias in names if alias.name in _FORBIDDEN_NAMES or alias.name == "*"
            )
        case ast.Name(name) if name in _FORBIDDEN_NAMES:
            yield name
        case ast.Attribute(attr=name) if name.startswith("__") and name != "__init__":
            yield name


def _check_methods(tree: ast.Module, methods: Collection[str]) -> None:
    """Raise Mistake if a file defines none of `methods`, or uses the base class's version."""
    defined = {node.name for node in ast.walk(tree) if isinstance(node, ast.FunctionDef)}
    if defined.isdisjoint(methods):
        raise Mistake(f"the method {next(iter(methods))} is missing: your task is to write it")
    for node in ast.walk(tree):
        match node:
            case ast.Attribute(owner, name) if name in methods:
                if ast.unparse(owner) != "self" or name not in defined:
                    raise Mistake(f"write {name} yourself, without the base class", node.lineno)


def line_of(error: BaseException, exercise: Exercise | None) -> int | None:
    """Return the innermost line of the student's file in the traceback of an error.

    If an error has no such line, use the error that was being handled when it was raised.
    """
    line = getattr(error, "lineno", None)
    trace = error.__traceback__
    while trace is not None:
        if exercise and trace.tb_frame.f_code.co_filename == f"{exercise.name}.py":
            line = trace.tb_lineno
        trace = trace.tb_next
    if line is None and error.__context__:
        return line_of(error.__context__, exercise)
    return line


def _snapshot_shared_collections(module: ModuleType) -> dict[str, str]:
    """Return the `repr` of each mutable collection of a module and of its classes, by name.

    The name of a class attribute is `Class.attribute`.
    """
    namespaces_by_prefix: dict[str, Mapping[str, object]] = {"": vars(module)}
    for member in vars(module).values():
        if isinstance(member, type) and member.__module__ == module.__name__:
            namespaces_by_prefix[f"{member.__name__}."] = vars(member)
    return {
        prefix + name: repr(value)
        for prefix, namespace in namespaces_by_prefix.items()
        for name, value in namespace.items()
        if isinstance(value, _MUTABLE_TYPES) and not name.startswith("__")
    }
