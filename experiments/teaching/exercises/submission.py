"""Loads the protocol in a student's file, and says what is wrong with the file, by its line.

A file may import what protocols need, and nothing else. So by mistake it cannot read a clock, write
files or change the judge. This is no protection from an attacker.
"""

import ast
import codecs
import re
import sys
from collections.abc import Collection, Iterator, MutableMapping, MutableSequence, MutableSet
from importlib.util import decode_source
from types import ModuleType
from typing import NamedTuple

from actors.plugins.old_imports import new_name
from actors.protocols.registry import PROTOCOLS
from actors.protocols.types import format_error
from experiments.teaching.exercises.catalogue import Exercise

_LIBRARY = {
    *("__future__", "bisect", "collections", "collections.abc", "dataclasses", "enum"),
    *("functools", "heapq", "itertools", "math", "operator", "typing"),
}
_PROTOCOLS = {
    *("actors.protocols.messages", "actors.protocols.node", "actors.protocols.types"),
    *("actors.protocols.log.replica", "actors.protocols.registry"),
    *("experiments.teaching.exercises.paxos", "paxoscope.protocol"),
}
_REFUSED = {
    *("PROTOCOLS", "__import__", "breakpoint", "compile", "delattr", "eval", "exec", "exit"),
    *("getattr", "globals", "input", "open", "quit", "setattr", "vars"),
}
_MUTABLE = (MutableMapping, MutableSequence, MutableSet)


class Mistake(Exception):  # noqa: N818 - of a student, not of this program.
    """What is wrong with a file, in one sentence, and the line if it is known."""

    def __init__(self, reason: str, line: int | None = None) -> None:
        super().__init__(reason)
        self.line = line


class Submission(NamedTuple):
    """A loaded file."""

    module: ModuleType
    shared: dict[str, str]
    """The collections that all replicas share, by name, as texts of their first contents."""

    def check_shared(self, source: str) -> None:
        """Raise Mistake if replicas have shared data without sending it."""
        for name, value in _shared(self.module).items():
            if value != self.shared.get(name):
                variable = name.rpartition(".")[2]
                uses = (node for node in ast.walk(ast.parse(source)) if isinstance(node, ast.Name))
                line = next((use.lineno for use in uses if use.id == variable), None)
                reason = (
                    f"all replicas share the variable {variable}, but real hosts share no memory"
                )
                raise Mistake(f"{reason}: create it in __init__, as self.{variable}", line)


def decode(content: bytes) -> str:
    """Return the text of a file in any encoding that Python runs. Raises Mistake for others."""
    if content.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        raise Mistake("the file is in UTF-16, which Python does not run: save it as UTF-8")
    try:
        return decode_source(content)
    except (SyntaxError, UnicodeError, LookupError):
        text = content.decode("utf-8-sig", errors="replace")
    # An import ignores other bytes in comments, such as a name in an encoding of Windows.
    text = text.replace("\r\n", "\n").replace("\r", "\n")
    for number, line in enumerate(text.split("\n"), 1):
        if "\N{REPLACEMENT CHARACTER}" in line.partition("#")[0]:
            raise Mistake("the file is not UTF-8 text: save it as UTF-8", number)
    return text


def load(exercise: Exercise, source: str) -> Submission:
    """Load a file, so that its protocol has the name of the exercise. Raises Mistake."""
    try:
        tree = ast.parse(source)
    except (SyntaxError, ValueError, RecursionError, MemoryError) as error:
        line = getattr(error, "lineno", None)
        raise Mistake(f"syntax error: {getattr(error, 'msg', error)}", line) from error
    # Of other exercises, a file may import only what its own does. The rest may be a solution.
    modules = {*_LIBRARY, *_PROTOCOLS, *re.findall(r"\nfrom (\S+) import", exercise.source)}
    for node in ast.walk(tree):
        if refused := next(_refused(node, modules), None):
            raise Mistake(f"a replica may not use {refused}", getattr(node, "lineno", None))
    if exercise.methods:
        _check_methods(tree, exercise.methods)
    try:
        PROTOCOLS.load(exercise.name, source)
    except Exception as error:
        raise Mistake(format_error(error), line_of(error, exercise)) from error
    module = sys.modules[f"{exercise.name} from a text"]
    return Submission(module, _shared(module))


def _refused(node: ast.AST, modules: Collection[str]) -> Iterator[str]:
    """Yield what a file may not have."""
    match node:
        case ast.Import(names):
            yield from (alias.name for alias in names if alias.name not in _LIBRARY)
        case ast.ImportFrom(module, names):
            if (new_name(module or "") or module) not in modules:
                yield module or "relative imports"
            yield from (
                alias.name for alias in names if alias.name in _REFUSED or alias.name == "*"
            )
        case ast.Name(name) if name in _REFUSED:
            yield name
        case ast.Attribute(attr=name) if name.startswith("__") and name != "__init__":
            yield name


def _check_methods(tree: ast.Module, methods: Collection[str]) -> None:
    """Raise Mistake if a file defines none of these, or leaves the work to Paxoscope's own."""
    defined = {node.name for node in ast.walk(tree) if isinstance(node, ast.FunctionDef)}
    if defined.isdisjoint(methods):
        raise Mistake(f"the method {next(iter(methods))} is missing: your task is to write it")
    for node in ast.walk(tree):
        match node:
            case ast.Attribute(owner, name) if name in methods:
                if ast.unparse(owner) != "self" or name not in defined:
                    raise Mistake(f"write {name} yourself, without the base class", node.lineno)


def line_of(error: BaseException, exercise: Exercise | None) -> int | None:
    """Return the line of the file that an error leads back to, or else the error before it."""
    line = getattr(error, "lineno", None)
    trace = error.__traceback__
    while trace is not None:
        if exercise and trace.tb_frame.f_code.co_filename == f"{exercise.name}.py":
            line = trace.tb_lineno
        trace = trace.tb_next
    if line is None and error.__context__:
        return line_of(error.__context__, exercise)
    return line


def _shared(module: ModuleType) -> dict[str, str]:
    """Return the collections of a module and of its classes, by name, as texts."""
    owners = {"": vars(module)} | {
        f"{member.__name__}.": vars(member)
        for member in vars(module).values()
        if isinstance(member, type) and member.__module__ == module.__name__
    }
    return {
        prefix + name: repr(value)
        for prefix, variables in owners.items()
        for name, value in variables.items()
        if isinstance(value, _MUTABLE) and not name.startswith("__")
    }
