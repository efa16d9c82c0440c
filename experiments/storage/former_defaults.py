"""Restates a stored suite for today's code: defaults that have changed become explicit settings.

A folder's record has the defaults that its runs used. The importer knows those of older folders.
"""

from collections import defaultdict
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import msgspec
from msgspec.structs import replace

from experiments.storage import store
from experiments.storage.importer.revisions import Revision
from experiments.storage.importer.suites import former_defaults, split_revision
from experiments.storage.record import Record, read_record
from experiments.storage.table_files import ResultsError
from experiments.suite import Suite, default_settings, parse
from experiments.suite.defaults import defaults_with
from experiments.suite.parsing import RUNS_MAX
from experiments.suite.run_config import Value


def restate(path: Path, text: str, document: dict[str, Any]) -> dict[str, Any]:
    """Return the document of any suite file, for `load_suite`. Raise InputError."""
    document, revision = split_revision(text, document)
    changed = _changed_defaults(read_record(path.parent) if path.name == store.SUITE_FILE else None)
    if not (revision or changed):
        return document
    restated = _restated(parse(document), revision, changed)
    return document | {"base": restated.base, "axes": restated.axes, "cases": restated.cases}


def suite_to_rerun(folder: Path) -> Suite:
    """Return a folder's restated suite, whose settings are not checked. Raise ValueError."""
    document, revision = store.read_suite_file(folder)
    changed = _changed_defaults(read_record(folder))
    try:
        return _restated(msgspec.convert(document, Suite), revision, changed)
    except (TypeError, AttributeError, KeyError) as error:  # Its values may have any type.
        raise ResultsError(f"{folder / store.SUITE_FILE}: has an invalid setting") from error


def _changed_defaults(record: Record | None) -> dict[str, Value]:
    today, stored = default_settings(), record.defaults if record else {}
    return {
        key: value
        for key, value in stored.items()
        if key != "planned" and value != today.get(key, value)
    }


def _restated(suite: Suite, revision: Revision | None, changed: Mapping[str, Value]) -> Suite:
    """Add the former defaults to each case. One whose value differs within a case is left out."""
    if not (revision or changed) or suite.point_count > RUNS_MAX:
        return suite
    by_case: defaultdict[str, list[dict[str, Value]]] = defaultdict(list)
    for case, given in suite.given():
        former = former_defaults(revision, given) if revision else {}
        by_case[case].append(_unless_given(changed, given) | former)
    added = {
        case: dict(each for each in first.items() if all(each in other.items() for other in others))
        for case, (first, *others) in by_case.items()
    }
    if not suite.cases:
        return replace(suite, base=suite.base | added[""])
    return replace(suite, cases={name: case | added[name] for name, case in suite.cases.items()})


def _unless_given(defaults: Mapping[str, Value], given: Mapping[str, Value]) -> dict[str, Value]:
    """Return the defaults that neither a point's settings nor its presets override."""
    with_presets = defaults_with(given)
    return {
        key: value
        for key, value in defaults.items()
        if key not in given and with_presets[key] == default_settings()[key]
    }
