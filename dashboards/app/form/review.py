"""Turns the form's entries into a suite, or reports an error per field.

Each value is read by itself, as in a file. If all are valid, the suite is counted. If it is not too
large, its points are searched for conflicts, and its folder is chosen.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from msgspec.structs import replace

from dashboards.app.form import destination, link_rate, loads, run_on, size
from dashboards.app.form.destination import Destination
from dashboards.app.form.fields import (
    CASES,
    DESCRIPTION,
    ENTRY_LENGTH_MAX,
    FIELDS,
    NAME,
    SUITE_FIELDS,
    Entry,
    is_rounded,
    read_entry,
    with_unit,
)
from dashboards.app.form.loads import LOAD, PEAK, RATE
from dashboards.app.form.origins import Origin
from dashboards.app.form.run_on import BACKEND, CLUSTER
from experiments.errors import InputError, brief
from experiments.jobs.cluster_state import ClusterState
from experiments.jobs.job_file import read_jobs
from experiments.runner.defaults.suite_defaults import with_defaults
from experiments.runner.on_ray.ray_address import find_cluster
from experiments.runner.preparation import prepare_sweep
from experiments.runner.rerun import HardwareChange, hardware_change
from experiments.runner.store_memory import check_fits_here
from experiments.suite import RunConfig, Suite, parse
from experiments.suite.run_config import Value, conflicts, obstacle_to_peak
from experiments.suite.scope import idle_axes
from experiments.suite.self_contained import check_settings

WHOLE_SWEEP = ""
"""The key of an error that belongs to no field."""

_FIXED_LOAD = "set Load to client counts or request rates"
_NO_PEAK = {
    "faults": f"runs with faults have no peak, so {_FIXED_LOAD}",
    "profile": f"hosts without limits have no peak, so choose a profile, or {_FIXED_LOAD}",
}


@dataclass
class Review:
    """What the entries of a form mean."""

    load: str
    """The entry of "Load": a key of `loads.CHOICES`, if it is valid."""
    values: dict[str, list[Value]] = field(default_factory=dict)
    """The values of each field that is used, valid by itself and not empty."""
    rounded: set[str] = field(default_factory=set)
    """The fields with a value that was rounded up."""
    errors: dict[str, str] = field(default_factory=dict)
    """What is wrong, by the key of a field. That field may be empty, or absent from the form."""
    idle_axes: dict[str, str] = field(default_factory=dict)
    """Why an axis has no effect, by its key. The sweep can start anyway."""
    suite: Suite | None = None
    """None if a value is invalid. Still set if the suite is too large or has an invalid name."""
    points: Sequence[RunConfig] = ()
    """The points of the suite, unless it is too large."""
    destination: Destination | None = None
    cluster: ClusterState | None = None
    """The dashboard's cluster, if it has one."""
    is_job: bool = False
    """Whether the sweep runs on that cluster."""

    def hardware_change(self, folder: Path) -> HardwareChange | None:
        """Return how this sweep's hardware would differ from a result folder's, if at all."""
        assert self.suite is not None
        if not (self.is_job and self.cluster):
            return hardware_change(folder, self.suite, run_on.local_address(self.cluster))
        if read_jobs(folder):  # Its runs cannot tell a cluster of one node from this machine.
            return None
        return hardware_change(folder, self.suite, self.cluster.address)


def review(
    origin: Origin,
    entries: Mapping[str, Entry],
    root: Path,
    reserved: Collection[str] = (),
    cluster: ClusterState | None = None,
    *,
    is_job: bool = False,
) -> Review:
    """Return what the entries of a form mean. Its results go below `root`.

    `reserved` are names that its folder must not have. The sweep runs on the dashboard's `cluster`
    if the entries choose that, or if it `is_job` already.
    """
    result = Review(str(entries.get(LOAD) or origin.entries_with(entries)[LOAD]))
    for key, entry in {**entries, LOAD: result.load}.items():
        _read_field(result, key, entry)
    result.cluster = cluster
    result.is_job = is_job or CLUSTER in entries.get(BACKEND, ())
    _review_job(result, origin)
    cases = _chosen_cases(result, origin, entries.get(CASES, ()))
    _require_rate(result, cases.values())
    if result.errors:
        return result
    try:
        result.suite = _described(_suite(origin, result.values, cases), origin, entries)
        size.check_runs(result.suite)
    except InputError as error:
        result.errors[WHOLE_SWEEP] = str(error)
        return result
    asked, result.suite = result.suite, with_defaults(result.suite)
    result.points = list(result.suite.points())
    _find_conflicts(result)
    if result.errors:
        result.suite = None
        return result
    result.idle_axes = dict(idle_axes(result.suite))
    try:
        size.check_memory(result.points)
        if not (result.is_job or find_cluster(run_on.local_address(cluster))):
            check_fits_here(result.points)
    except InputError as error:
        result.errors[WHOLE_SWEEP] = str(error)
        return result
    name = str(entries.get(NAME, "")).strip() or destination.free_name(origin, asked, root)
    try:
        chosen = destination.choose(name, asked, root, reserved)
        change = result.hardware_change(root / chosen.folder)
        if change and not change.is_only_cpu:
            raise InputError(f"{name} ran on {change.before.text}; choose another name")
        result.destination = chosen
    except InputError as error:
        result.errors[NAME] = str(error)
    else:
        result.suite = replace(result.suite, name=chosen.suite_name, survey=chosen.survey)
        if chosen.continued and not str(entries.get(DESCRIPTION, "")).strip():
            result.suite = replace(result.suite, description=chosen.description)
    is_rerun = origin.kind == "folder" and result.destination and not result.destination.continued
    has_surveyed_hosts = result.suite.lacks_request_size or result.suite.quota_rule
    if is_rerun and (size.has_automatic_rates(result.suite) or has_surveyed_hosts):
        result.suite = prepare_sweep(result.suite, root / name, origin=root / origin.name).suite
    return result


def ready_to_start(result: Review) -> tuple[Suite, Destination]:
    """Return the suite of a form and its folder. Raise InputError if it must not be started."""
    for key, error in result.errors.items():
        raise InputError(f"{key}: {error}" if key else error)
    assert result.suite is not None
    assert result.destination is not None
    size.checked_time_s(result.suite, result.destination)
    return result.suite, result.destination


def _read_field(result: Review, key: str, entry: Entry) -> None:
    if key in (NAME, DESCRIPTION, CASES, *loads.unused_keys(result.load)):
        return
    if key not in FIELDS:
        result.errors[WHOLE_SWEEP] = f"{brief(key)!r}: no such setting"
        return
    try:
        if values := read_entry(key, entry):
            result.values[key] = values
        if is_rounded(key, entry):
            result.rounded.add(key)
    except ValueError as error:
        result.errors[key] = str(error)


def _review_job(result: Review, origin: Origin) -> None:
    """Require a cluster for a job. Choosing it does not change a suite that runs on Ray anyway."""
    if not result.is_job:
        return
    if result.cluster is None:
        result.errors[BACKEND] = run_on.NO_CLUSTER
    if result.values.get(BACKEND) == [RunConfig().backend] and not origin.values_of(BACKEND):
        del result.values[BACKEND]


def _chosen_cases(result: Review, origin: Origin, names: Entry) -> dict[str, dict[str, Value]]:
    """Return the chosen cases, without the settings that the load choice does not use."""
    unused = loads.unused_keys(result.load)
    cases = {
        name: {key: value for key, value in case.items() if key not in unused}
        for name, case in origin.suite.cases.items()
        if name in list(names)
    }
    for name, case in cases.items():
        try:
            check_settings(case)
        except InputError as error:
            result.errors.setdefault(CASES, f"{name}: {error}")
    return cases


def _require_rate(result: Review, cases: Iterable[Mapping[str, Value]]) -> None:
    """Refuse request rates without a rate, which would run a closed loop with hidden clients."""
    if result.load == "rates" and not any(RATE in each for each in (result.values, *cases)):
        result.errors.setdefault(RATE, "enter at least one rate, such as 200, 400")


def _suite(
    origin: Origin, values: Mapping[str, list[Value]], cases: Mapping[str, Mapping[str, Value]]
) -> Suite:
    """Return the suite with these checked values. Its axes keep the order of the origin."""
    values = link_rate.as_settings(values, origin.suite)
    top_level = {key: values[key][0] for key in SUITE_FIELDS if key in values}
    if LOAD in values and origin.suite.load:  # Unused, but a stored suite must not change.
        top_level[PEAK] = origin.suite.peak
    keys = [key for key in dict.fromkeys([*origin.suite.axes, *values]) if key in values]
    settings = {key: values[key] for key in keys if key not in SUITE_FIELDS}
    axes = {
        key: axis for key, axis in settings.items() if len(axis) > 1 or key in origin.suite.axes
    }
    base = {key: axis[0] for key, axis in settings.items() if key not in axes}
    tables = {"base": base, "axes": axes, "cases": dict(cases)}
    if not (settings or cases):
        raise InputError("The form has no settings. Choose at least a protocol.")
    return parse({"name": origin.suite.name, **origin.kept, **top_level, **tables})


def _described(suite: Suite, origin: Origin, entries: Mapping[str, Entry]) -> Suite:
    """Return the suite with its description. A new sweep with other points inherits none."""
    description = str(entries.get(DESCRIPTION, "")).strip()
    if len(description) > ENTRY_LENGTH_MAX:
        raise InputError(f"The description must have at most {ENTRY_LENGTH_MAX:,} characters.")
    if not description and destination.has_same_points(suite, origin.suite):
        description = origin.suite.description
    return replace(suite, description=description)


def _find_conflicts(result: Review) -> None:
    """Add the errors of a suite's points."""
    assert result.suite is not None
    for key, conflict in _conflicts(result.suite, result.points):
        if key in loads.unused_keys(result.load):
            result.errors.setdefault(LOAD, f"{key} = {conflict}")
        else:
            result.errors.setdefault(key, conflict)


def _conflicts(suite: Suite, points: Sequence[RunConfig]) -> Iterator[tuple[str, str]]:
    """Yield each conflict between settings, with the key of the field that has the wrong value."""
    for point in points:
        found = list(conflicts(point))
        if suite.load and (obstacle := obstacle_to_peak(point)):
            found.append((obstacle, _NO_PEAK[obstacle]))
        for key, requirement in found:
            value = brief(with_unit(key, getattr(point, key)))
            if key in suite.cases.get(point.case, {}):
                yield CASES, f"{point.case}: {key} = {value}: {requirement}"
            elif point.case:
                yield key, f'{value}, in the case "{point.case}": {requirement}'
            else:
                yield key, f"{value}: {requirement}"
