"""Removes the trace types from Plotly's script that no figure of Paxoscope uses.

They are three quarters of the script. Without them, reports are smaller, and pages show their first
figure sooner. If the script has an unexpected structure, as in other versions of Plotly, it stays
unchanged.

The minified script is a sequence of modules, `var ab=W(...);`, and `ab()` imports one. One module
registers all trace types: `.register([ab(),cd(),...])`. We shorten that list, and then drop the
modules that are no longer imported.
"""

import re
from collections.abc import Mapping
from functools import cache
from pathlib import Path

from plotly.offline import get_plotlyjs

TRACES = frozenset({"bar", "heatmap"})
"""Trace types of the figures, except scatter, which is part of Plotly's core."""

_ADDITIONS = ("tick_labels.js", "stacked_panels.js", "flowing_boxes.js", "zoom.js")

_BRACKETS = {
    'this, () => {\n"use strict";': 'this, (() => {\n"use strict";',
    "return Plotly;\n}));": "return Plotly;\n})));",
}
"""Replacements that put Plotly's outermost function in parentheses.

Browsers take those as a hint to compile the function at once, in the background.
"""

_REGISTERED_LIST = re.compile(r"\.register\(\[(?P<imports>(?:[\w$]+\(\),?){20,})\]\)")
"""Matches the registration of the trace types, which is told from others by its long list."""

_REEXPORT = re.compile(r"[^{]*\{\"use strict\";[\w$]+\.exports=(?P<module>[\w$]+)\(\)")
"""Matches a module that only exports another `module`."""

_WRAPPER = re.compile(r"var (?P<name>[\w$]+)=\(\w,\w\)=>\(\)=>[^;]{0,40}\{exports:\{\}\}")
"""Matches the function that defines a module. The minifier renames it from version to version."""

_IMPORT = re.compile(r"([\w$]+)\(\)")
_TRACE_NAME = re.compile(r"\bname[:=]\"(?P<type>\w+)\"")


@cache
def text() -> str:
    """Return the script that defines `window.Plotly`, with our additions for phones and zoom."""
    folder = Path(__file__).parent / "templates"
    additions = [(folder / name).read_text(encoding="utf-8") for name in _ADDITIONS]
    return ";\n".join([strip_unused_traces(get_plotlyjs()), *additions])


def strip_unused_traces(script: str) -> str:
    """Return Plotly's script with only the trace types in `TRACES` and scatter."""
    registered, wrapper = _REGISTERED_LIST.search(script), _WRAPPER.search(script)
    if not (registered and wrapper) or any(script.count(old) != 1 for old in _BRACKETS):
        return script
    definition = rf"var (?P<module>[\w$]+)={re.escape(wrapper['name'])}\("
    imports = registered["imports"].split(",")
    starts = {each[1]: each.start() for each in reversed([*re.finditer(definition, script)])}
    needed_imports = [call for call in imports if _trace_type(script, starts, call) in TRACES]
    if len(needed_imports) != len(TRACES):
        return script
    start, end = registered.span("imports")
    script = script[:start] + ",".join(needed_imports) + script[end:]
    script = _drop_unused_modules(script, definition)
    for old, new in _BRACKETS.items():
        script = script.replace(old, new)
    return script


def _drop_unused_modules(script: str, definition: str) -> str:
    """Return the script with only its start, its last module, and all that these import."""
    modules = _split_into_modules(script, definition)
    names = list(modules)
    to_read = [names[0], names[-1]]
    used = set(to_read)
    while to_read:
        for imported in _IMPORT.findall(modules[to_read.pop()]):
            if imported in modules and imported not in used:
                used.add(imported)
                to_read.append(imported)
    return "".join(code for name, code in modules.items() if name in used)


def _split_into_modules(script: str, definition: str) -> dict[str, str]:
    """Return the code of each module by its name. The start of the script has the name ""."""
    modules = {}
    name = ""
    start = 0
    for next_module in re.finditer(rf"(?<=\}}\);){definition}", script):
        modules[name] = script[start : next_module.start()]
        name = next_module["module"]
        start = next_module.start()
    modules[name] = script[start:]
    return modules


def _trace_type(script: str, starts: Mapping[str, int], call: str) -> str | None:
    """Return the trace type that an import such as `ab()` yields, or None if it is no trace.

    `starts` has the position of each module in the script.
    """
    # The imported module only re-exports the one that declares the name of the trace type.
    reexport = _REEXPORT.match(script, starts.get(call.removesuffix("()"), -1))
    if reexport is None:
        return None
    start = starts.get(reexport["module"], -1)
    end = script.find("});var ", start)
    declaration = _TRACE_NAME.search(script, start, end)
    return declaration["type"] if declaration else None
