"""The page of the Python API, from the names that `paxoscope` and its modules export."""

import ast
import re
from collections.abc import Iterator
from types import ModuleType

import paxoscope
import paxoscope.protocol
import paxoscope.system
from docs.generator import docstrings, source
from docs.generator.markdown import code, facts, fence, prose, table
from docs.generator.source import Definition

_LINE_MAX = 80

_INTRODUCTION = """\
This page lists all [public](../reference/public.md) names. The package ships type
annotations. For an introduction, see [the guide](../guides/results.md#use-python-or-a-notebook).

Examples assume `import paxoscope`. The [`run`](#run) example creates `results/demo`, which
other examples read."""

_OTHER_PAGES = {"WorkloadConfig": "Its attributes are the [settings](settings.md)."}
"""Classes whose members another page describes."""


def page() -> Iterator[str]:
    """Yield each public name with its signature, its docstring and its members."""
    yield "# Python API"
    yield _INTRODUCTION
    described: set[str] = set()
    for module in (paxoscope, paxoscope.protocol, paxoscope.system):
        yield from (f"## `{module.__name__}`", prose(module.__doc__))
        found = [source.find(module.__name__, name) for name in module.__all__]
        if known := [each.name for each in found if ast.dump(each.node) in described]:
            yield f"It also exports {code(*known)}, described above."
        for each in sorted(found, key=lambda each: not isinstance(each.node, ast.FunctionDef)):
            if each.name not in known:
                yield from _describe(each, module)
        described |= {ast.dump(each.node) for each in found}


def _describe(definition: Definition, module: ModuleType) -> Iterator[str]:
    yield f"### `{definition.name}`"
    value = getattr(module, definition.name)
    yield fence("python", _with_constants(_declaration(definition), value))
    yield from docstrings.blocks(definition.doc)
    yield facts(**{"exit code if uncaught": str(getattr(value, "exit_code", ""))})
    if definition.name in _OTHER_PAGES:
        yield _OTHER_PAGES[definition.name]
    elif isinstance(definition.node, ast.ClassDef):
        yield from _members(definition)


def _members(owner: Definition) -> Iterator[str]:
    """Yield a table of the members of a class. One whose docstring has sections follows in full."""
    members = list(filter(_is_for_users, source.members(owner)))
    rows = []
    for each in members:
        text = each.doc.partition("\n\n")[0] if docstrings.has_sections(each.doc) else each.doc
        rows.append((code(_member(each)), prose(text)))
    yield table(("member", "meaning"), rows)
    for each in members:
        if docstrings.has_sections(each.doc):
            yield f"#### `{owner.name}.{each.name}`"
            yield from docstrings.blocks(each.doc)


def _is_for_users(member: Definition) -> bool:
    """Return whether a member belongs to instances. Users do not construct results themselves."""
    match node := member.node:
        case ast.FunctionDef():
            return "classmethod" not in map(ast.unparse, node.decorator_list)
        case ast.AnnAssign():
            return "ClassVar" not in ast.unparse(node.annotation)
    return bool(member.doc)


def _with_constants(declaration: str, function: object) -> str:
    """Return the declaration of a function with the values of the constants among its defaults."""
    known = getattr(function, "__globals__", {})
    return re.sub(r"(?<== )[A-Z_]+\b", lambda name: str(known.get(name[0], name[0])), declaration)


def _declaration(definition: Definition) -> str:
    match node := definition.node:
        case ast.FunctionDef():
            arguments = _arguments(node.args)
            returns = ast.unparse(node.returns) if node.returns else "None"
            line = f"def {node.name}({', '.join(arguments)}) -> {returns}"
            lines = "".join(f"    {each},\n" for each in arguments)
            return line if len(line) <= _LINE_MAX else f"def {node.name}(\n{lines}) -> {returns}"
        case ast.ClassDef():
            bases = ", ".join(map(ast.unparse, node.bases))
            return f"class {node.name}({bases})" if bases else f"class {node.name}"
    return "__version__: str" if definition.name == "__version__" else ast.unparse(node)


def _arguments(arguments: ast.arguments) -> list[str]:
    """Return the text of each parameter. Commas within brackets do not separate them."""
    found: list[str] = []
    for part in ast.unparse(arguments).split(", "):
        if found and sum(map(found[-1].count, "([")) > sum(map(found[-1].count, ")]")):
            found[-1] += f", {part}"
        else:
            found.append(part)
    return [each.replace("=", " = ", 1) for each in found if each]


def _member(definition: Definition) -> str:
    """Return an attribute with its type, or a method with the names of its parameters."""
    match node := definition.node:
        case ast.FunctionDef() | ast.AsyncFunctionDef():
            if any("property" in ast.unparse(each) for each in node.decorator_list):
                return f"{node.name}: {ast.unparse(node.returns)}" if node.returns else node.name
            names = (each.partition(":")[0] for each in _arguments(node.args))
            call = f"{node.name}({', '.join(e for e in names if e not in ('self', 'cls'))})"
            return f"async {call}" if isinstance(node, ast.AsyncFunctionDef) else call
        case ast.AnnAssign():
            return f"{definition.name}: {ast.unparse(node.annotation)}"
    return definition.name
