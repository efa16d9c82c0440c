"""Restates a stored suite for today's code: defaults that have changed become explicit settings.

A folder's record has the defaults that its runs used. The importer knows those of older folders.
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

import msgspec
from msgspec.structs import replace

from actors.services.kv_filling import starts_empty
from experiments.storage import store
from experiments.storage.importer.revisions import Revision
from experiments.storage.importer.suites import former_defaults, split_revision
from experiments.storage.record import Record
from experiments.storage.table_files import ResultsError
from experiments.suite import Suite, default_settings, parse
from experiments.suite.defaults import defaults_with
from experiments.suite.parsing import RUNS_MAX
from experiments.suite.run_config import RunConfig, Value, has_peak


def restate(
    path: Path, text: str, document: dict[str, Any], *, has_new_load: bool = False
) -> dict[str, Any]:
    """Return the document of any suite file, for `load_suite`. Raise InputError.

    With `has_new_load`, the caller replaces the suite's load, so its former clients are left out.
    """
    document, revision = split_revision(text, document)
    is_in_folder = path.name == store.SUITE_FILE
    record = store.stored_record(path.parent) if is_in_folder else None
    # The first release marked its suite in no way, so only its runs tell that it is stored.
    if not (revision or record or (is_in_folder and path.with_name(store.RUNS_FILE).is_file())):
        return document
    suite = _restated(parse(document), revision, _changed_defaults(record))
    if "chosen" not in document:
        suite = _as_it_ran(suite, states_clients=not has_new_load)
    restated = {"base": suite.base, "axes": suite.axes, "cases": suite.cases}
    return document | restated | ({"repeats": suite.repeats} if suite.repeats else {})


def suite_to_rerun(folder: Path) -> Suite:
    """Return a folder's restated suite, whose settings are not checked. Raise ValueError."""
    document, revision = store.read_suite_file(folder)
    changed = _changed_defaults(store.stored_record(folder))
    try:
        suite = _restated(msgspec.convert(document, Suite), revision, changed)
        return suite if suite.chosen else _as_it_ran(suite)
    except (TypeError, AttributeError, KeyError) as error:  # Its values may have any type.
        raise ResultsError(f"{folder / store.SUITE_FILE}: has an invalid setting") from error


def _as_it_ran(suite: Suite, *, states_clients: bool = True) -> Suite:
    """Return a suite that ran as it was stated, with each value that Paxoscope would now choose."""
    if suite.is_tuned or suite.point_count > RUNS_MAX:
        return suite
    described = list(replace(suite, survey=None).described())
    # A case can state a value only for all its points. These change nothing for the others.
    has_real_hosts = any(point.has_real_hosts for point, _ in described)
    has_faults = any(point.faults for point, _ in described)
    usual, unchosen, is_on_ray = RunConfig(), [], False
    for point, given in described:
        is_closed_loop = not (point.arrival_rate_rps or suite.is_searched(point))
        is_chosen = {
            "clients": is_closed_loop and (states_clients or not has_peak(point)),
            "requests_per_frame_max": has_real_hosts,
            "soft_quota_cores": has_real_hosts and not suite.fills_cpu,
            "cores_per_host": has_real_hosts and not suite.load,
            "lagging_replicas": point.has_real_hosts and not suite.load,
            "batch_bytes_max": point.has_real_hosts and not suite.is_searched(point),
            "kv_start": starts_empty(point),
            "client_timeout_ms": has_faults and not suite.is_searched(point),
            "duration_s": bool(point.faults),
        }
        keys = (key for key in is_chosen if is_chosen[key] and key not in given)
        unchosen.append((point.case, {key: getattr(usual, key) for key in keys}))
        is_on_ray |= point.backend != "simulation"
    return _with_added(replace(suite, repeats=suite.repeats or int(is_on_ray)), unchosen)


def _changed_defaults(record: Record | None) -> dict[str, Value]:
    today, stored = default_settings(), record.defaults if record else {}
    return {
        key: value
        for key, value in stored.items()
        if key != "planned" and value != today.get(key, value)
    }


def _restated(suite: Suite, revision: Revision | None, changed: Mapping[str, Value]) -> Suite:
    """Add the former defaults to each case."""
    if not (revision or changed) or suite.point_count > RUNS_MAX:
        return suite
    of_points = []
    for case, given in suite.given():
        former = former_defaults(revision, given) if revision else {}
        of_points.append((case, _unless_given(changed, given) | former))
    return _with_added(suite, of_points)


def _with_added(suite: Suite, of_points: Iterable[tuple[str, dict[str, Value]]]) -> Suite:
    """Add each point's settings to its case. One whose value differs within a case is left out."""
    by_case: defaultdict[str, list[dict[str, Value]]] = defaultdict(list)
    for case, settings in of_points:
        by_case[case].append(settings)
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
