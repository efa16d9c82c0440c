"""The page of suites, from the class `Suite` and the built-in suite files."""

from collections.abc import Iterator
from pathlib import Path

import msgspec

from docs.generator import source
from docs.generator.markdown import code, fence, prose, table
from experiments.storage.environment import ROOT
from experiments.suite import Suite, built_in_suites
from experiments.suite.subjects import SUBJECTS, description_of


def page() -> Iterator[str]:
    """Yield the keys of a suite, and each built-in suite with its file or a link to it."""
    yield "# Suites"
    yield "A suite is a TOML file that describes a set of runs by their [settings](settings.md)."
    yield "## Keys of a suite"
    yield table(("key", "default", "meaning"), _keys())
    yield "## Built-in suites"
    yield "`paxoscope run NAME` runs one. `paxoscope list --all` says how long each takes."
    paths = built_in_suites()
    rows = ((f"[`{name}`](#suite-{name})", prose(description_of(name)[0])) for name in paths)
    yield table(("suite", "title"), rows)
    for name, path in paths.items():
        yield from (f"### Suite `{name}`", _file(path))


def _keys() -> Iterator[tuple[str, str, str]]:
    defaults = {field.name: field.default for field in msgspec.structs.fields(Suite)}
    for key in source.members(source.find(Suite.__module__, Suite.__name__)):
        if key.name in defaults:
            default = defaults[key.name]
            shown = code(str(default).lower()) if isinstance(default, int | float) else ""
            yield code(key.name), shown, prose(key.doc)


def _file(path: Path) -> str:
    """Quote the suites that `paxoscope list` shows. The others serve our own evaluations."""
    if any(path.stem in subject.names for subject in SUBJECTS):
        return fence("toml", path.read_text(encoding="utf-8"))
    relative = path.relative_to(ROOT).as_posix()
    return f"[{code(relative)}](../../{relative})"
