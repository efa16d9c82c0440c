"""The page of suites, from the class `Suite` and the built-in suite files."""

from collections.abc import Iterator

import msgspec

from docs.generator import source
from docs.generator.markdown import code, fence, prose, table
from experiments.suite import Suite, built_in_suites
from experiments.suite.definition import split_description


def page() -> Iterator[str]:
    """Yield the keys of a suite, and each built-in suite with its file."""
    yield "# Suites"
    yield "A suite is a TOML file that describes a set of runs by their [settings](settings.md)."
    yield "## Keys of a suite"
    yield table(("key", "default", "meaning"), _keys())
    yield "## Built-in suites"
    yield "`paxoscope run NAME` runs one. `paxoscope list --all` says how long each takes."
    texts = {name: path.read_text(encoding="utf-8") for name, path in built_in_suites().items()}
    rows = ((f"[`{name}`](#suite-{name})", _title(text)) for name, text in texts.items())
    yield table(("suite", "title"), rows)
    for name, text in texts.items():
        yield from (f"### Suite `{name}`", fence("toml", text))


def _keys() -> Iterator[tuple[str, str, str]]:
    defaults = {field.name: field.default for field in msgspec.structs.fields(Suite)}
    for key in source.members(source.find(Suite.__module__, Suite.__name__)):
        if key.name in defaults:
            default = defaults[key.name]
            shown = code(str(default).lower()) if isinstance(default, int | float) else ""
            yield code(key.name), shown, prose(key.doc)


def _title(text: str) -> str:
    return prose(split_description(msgspec.toml.decode(text)["description"])[0])
