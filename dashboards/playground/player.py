"""The playground for files that work offline: its modules as one script, and recorded plays."""

import re
from collections.abc import Iterable
from functools import cache
from importlib import resources
from typing import Any

from dashboards.playground.lessons import LESSONS, Lesson
from dashboards.style import theme
from experiments.results import presentations
from experiments.teaching.playground import offered, play, read_script

SCRIPTS = resources.files("dashboards.playground") / "scripts"
"""The folder of the modules and style sheets."""

STYLE_SHEETS = "playground.css", "playground_layout.css", "playground_stage.css"

_IMPORT = re.compile(r'^import (\{[^}]*\}) from "\./(\w+)\.js";$', re.MULTILINE)
_EXPORT = re.compile(r"^export (?=(?:async )?(?:class|const|function) (\w+))", re.MULTILINE)


@cache
def script() -> str:
    """Return the modules of the playground as one script, because browsers load none from files.

    Each module becomes a function that returns its exports, after those that it imports.
    """
    modules: dict[str, str] = {}
    _add("playground", modules)
    return f"(() => {{\n{''.join(modules.values())}}})();\n"


def _add(name: str, modules: dict[str, str]) -> None:
    text = (SCRIPTS / f"{name}.js").read_text("utf-8")
    for _, imported in _IMPORT.findall(text):
        if imported not in modules:
            _add(imported, modules)
    exports = ", ".join(_EXPORT.findall(text))
    body = _EXPORT.sub("", _IMPORT.sub(r"const \1 = $\2;", text))
    modules[name] = f"const ${name} = (() => {{\n{body}return {{ {exports} }};\n}})();\n"


def style() -> str:
    """Return the style sheets of the playground as one."""
    return "".join((SCRIPTS / name).read_text("utf-8") for name in STYLE_SHEETS)


def looks(protocols: Iterable[str]) -> list[dict[str, str]]:
    """Return the name, label and colour of protocols."""
    return [
        {"name": name, "label": theme.protocol_name(name), "colour": theme.colour(name)}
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
    """Play a lesson. Return all that the script needs to show it offline."""
    settings = read_script({key: str(value) for key, value in lesson.script.items()})
    return {
        "protocols": looks(protocols),
        "lesson": lesson._asdict(),
        "script": lesson.script,
        "plays": [play(protocol, settings) for protocol in protocols],
    }
