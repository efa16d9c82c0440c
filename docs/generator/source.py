"""Reads definitions from the source, which alone has the docstrings of attributes.

Signatures come from there, too, because versions of Python print the same types differently.
"""

import ast
from collections.abc import Iterator, Sequence
from functools import cache
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).parents[2]


class Definition(NamedTuple):
    """A function, a class, or an assignment."""

    name: str
    node: ast.stmt
    doc: str


def find(module: str, name: str) -> Definition:
    """Return the definition of a name that a module defines or imports."""
    tree = _parse(module)
    if found := next((each for each in _definitions(tree.body) if each.name == name), None):
        return found
    for node in ast.walk(tree):
        if isinstance(node, ast.ImportFrom) and name in (alias.name for alias in node.names):
            return find(node.module or "", name)
    raise LookupError(f"{module} has no {name}")


def members(kind: Definition) -> Iterator[Definition]:
    """Yield the public attributes and methods that a class itself defines."""
    assert isinstance(kind.node, ast.ClassDef), kind.name
    for each in _definitions(kind.node.body):
        if each.name == "__init__" and isinstance(each.node, ast.FunctionDef):
            attributes = _definitions(each.node.body)
            yield from (e for e in attributes if e.doc and not e.name.startswith("_"))
        elif not each.name.startswith("_"):
            yield each


def _definitions(body: Sequence[ast.stmt]) -> Iterator[Definition]:
    for node, after in zip(body, [*body[1:], None], strict=True):
        match node:
            case ast.FunctionDef() | ast.AsyncFunctionDef() | ast.ClassDef():
                yield Definition(node.name, node, ast.get_docstring(node) or "")
            case ast.Assign(targets=[target, *_]) | ast.AnnAssign(target=target):
                yield Definition(ast.unparse(target).removeprefix("self."), node, _text(after))


def _text(node: ast.stmt | None) -> str:
    match node:
        case ast.Expr(value=ast.Constant(value=str(text))):
            return text
    return ""


@cache
def _parse(module: str) -> ast.Module:
    path = ROOT.joinpath(*module.split("."))
    file = path / "__init__.py" if path.is_dir() else path.with_suffix(".py")
    return ast.parse(file.read_text(encoding="utf-8"))
