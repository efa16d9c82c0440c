"""Provides what an HTML page needs to embed the playground.

`script` and `style` return its JavaScript and its CSS, each as one text. `setup` returns its
lessons and protocols. `record` simulates a lesson in advance, so that a report can show it without
a server.
"""

import re
from collections.abc import Iterable
from functools import cache
from importlib import resources
from typing import Any

from dashboards.figures.style import theme
from dashboards.playground.lessons import LESSONS, Lesson
from experiments.extras.teaching.playground import offered, play, read_script
from experiments.storage import presentations, protocol_name

SCRIPTS = resources.files("dashboards.playground") / "scripts"
"""The folder of the modules and style sheets."""

STYLE_SHEETS = "playground.css", "playground_layout.css", "playground_stage.css"

_IMPORT = re.compile(r'^import (\{[^}]*\}) from "\./(\w+)\.js";$', re.MULTILINE)
"""Matches `import { a, b } from "./module.js";`. Its groups are the names and the module."""

_EXPORT = re.compile(r"^export (?=(?:async )?(?:class|const|function) (\w+))", re.MULTILINE)
"""Matches the keyword `export`. Its group is the name that is exported."""


@cache
def script() -> str:
    """Return the JavaScript modules of the playground as one script.

    Browsers do not load modules for a page that is opened from a file. So each module becomes a
    constant `$name` that holds its exports, and follows the modules that it imports.
    """
    modules: dict[str, str] = {}
    _add_module("playground", modules)
    return "(() => {\n" + "".join(modules.values()) + "})();\n"


def _add_module(name: str, modules: dict[str, str]) -> None:
    """Add a module's converted code to `modules`, after the modules that it imports."""
    source = (SCRIPTS / f"{name}.js").read_text("utf-8")
    for _, imported in _IMPORT.findall(source):
        if imported not in modules:
            _add_module(imported, modules)
    exports = ", ".join(_EXPORT.findall(source))
    without_imports = _IMPORT.sub(r"const \1 = $\2;", source)
    body = _EXPORT.sub("", without_imports)
    modules[name] = f"const ${name} = (() => {{\n{body}return {{ {exports} }};\n}})();\n"


def style() -> str:
    """Return the style sheets of the playground as one."""
    return "".join((SCRIPTS / name).read_text("utf-8") for name in STYLE_SHEETS)


def looks(protocols: Iterable[str]) -> list[dict[str, str]]:
    """Return the name, label and colour of protocols."""
    return [
        {"name": name, "label": protocol_name(name), "colour": theme.colour(name)}
        for name in protocols
    ]


def setup() -> dict[str, Any]:
    """Return what every page offers: lessons, protocols, and which of them to compare."""
    return {
        "lessons": [lesson._asdict() for lesson in LESSONS],
        "protocols": looks(offered()),
        "comparisons": presentations.comparisons(),
    }


def record(lesson: Lesson, protocols: Iterable[str]) -> dict[str, Any]:
    """Simulate a lesson with each protocol. Return all that a page needs to show it offline."""
    settings = read_script({key: str(value) for key, value in lesson.script.items()})
    return {
        "protocols": looks(protocols),
        "lesson": lesson._asdict(),
        "script": lesson.script,
        "plays": [play(protocol, settings) for protocol in protocols],
    }
