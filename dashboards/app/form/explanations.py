"""Describes the review of a form: how each field was read, and how large the sweep is."""

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from dashboards.app.form import loads, profiles, run_on, size
from dashboards.app.form.destination import Destination
from dashboards.app.form.fields import CASES, FIELDS, HARDWARE, SUITE_FIELDS, with_unit
from dashboards.app.form.link_rate import LINK, field_of
from dashboards.app.form.loads import CLIENTS, LOAD, PEAK, RATE
from dashboards.app.form.origins import DEFAULTS, REFERENCE_RATE, Origin
from dashboards.app.form.review import Review
from experiments.suite import DECLARED, RunConfig, Suite
from experiments.suite.lengths import ROUNDING_NOTE
from experiments.suite.links import DIRECTIONS
from experiments.suite.randomness import is_random
from experiments.suite.run_config import Trait, settings_with
from experiments.text import counted, format_duration, listed


class Reading(NamedTuple):
    """How the entry of a field was understood."""

    values: list[str]
    """Each typed value, with its unit."""
    remark: str = ""
    """What applies if the field is empty, or where its values do not apply."""


def reading(result: Review, key: str) -> Reading:
    """Return how the valid entry of a field was understood."""
    if key in (LOAD, PEAK):
        explanation = loads.CHOICES[result.load].explanation if key == LOAD else ""
        kept = _kept_by_search(result) if any(result.values.get(key, [])) else ""
        return Reading([], f"{explanation} {kept}".strip())
    values = result.values.get(key, [])
    if key == run_on.BACKEND and result.is_job and result.cluster:
        return Reading([], f"As a Ray job at {result.cluster.address}.")
    typed = [] if FIELDS[key].choices else [with_unit(key, value) for value in values]
    if key == "profile":
        typed = [
            profiles.describe_profile(value, profiles.changed_parts(result)) for value in values
        ]
    if key == "loads_below_peak" and LOAD in result.values:
        return Reading(typed, "Not used with automatic load.")
    if key in SUITE_FIELDS:
        default = (
            (result.suite or DEFAULTS).repeats_min if key == "repeats" else getattr(DEFAULTS, key)
        )
        return Reading(typed, "" if values else f"Default: {with_unit(key, default)}.")
    return _reading_in_suite(result, key, typed)


def _reading_in_suite(result: Review, key: str, typed: list[str]) -> Reading:
    """Return the reading of a setting, which may have a default or be replaced in cases."""
    if result.suite is None:
        return Reading(typed)
    values = result.values.get(key, [])
    cases = result.suite.cases
    settings = set(DIRECTIONS) if key == LINK else {key}
    setting_cases = [name for name, case in cases.items() if settings & case.keys()]
    if cases and all(settings <= case.keys() for case in cases.values()):
        remark = "Not used: every chosen case" if values else "Every chosen case"
        return Reading(typed, f"{remark} has its own value.")
    remarks = [] if values else [_default(result, key)]
    if key in result.rounded:
        remarks.append(f"{ROUNDING_NOTE.capitalize()}.")
    if overriding := sorted((settings - {key}) & result.values.keys()):
        remarks.append(f"Overridden by {listed(FIELDS[each].label for each in overriding)}.")
    if problem := result.idle_axes.get(key):
        remarks.append(f"This setting {problem}")
    if setting_cases:
        remarks.append(f"Overridden in {len(setting_cases)} of the {len(cases)} cases.")
    return Reading(typed, " ".join(remarks).strip())


def _kept_by_search(result: Review) -> str:
    """Return a note on the settings that the peak search must keep, or ""."""
    kept = [FIELDS[key].label for key in settings_with(Trait.TUNED) if key in result.values]
    if not kept:
        return ""
    return f"The search keeps your values of {listed(kept)}. Clear a field to have it tuned."


def _default(result: Review, key: str) -> str:
    """Describe an empty setting's default, which may come from a profile, workload or disk."""
    assert result.suite is not None
    if key in HARDWARE:  # The field itself shows the value.
        return "From the profile." if profiles.is_from_profile(result, key) else ""
    cases = result.suite.cases
    points = [point for point in result.points if key not in cases.get(point.case, {})]
    if choice := _chosen_default(result.suite, points, key):
        return choice
    defaults = dict.fromkeys(_default_value(point, key) for point in points)
    if key == run_on.BACKEND:
        defaults = dict.fromkeys(run_on.labels(result.cluster)[each] for each in defaults)
    if key == "profile" and points and not any(point.is_modelled for point in points):
        return "Default: real hosts, with no modelled limits."
    return f"Default: {listed(defaults, 'or')}." if defaults else ""


def _chosen_default(suite: Suite, points: Sequence[RunConfig], key: str) -> str:
    """Say how Paxoscope chooses a setting only once the sweep runs, or return ""."""
    if key == RATE and suite.load:
        return "Default: chosen from the peaks."
    if any(map(suite.is_searched, points)) and DECLARED[key].traits & Trait.TUNED:
        return "The peak search may tune it."
    if key == "soft_quota_cores" and suite.quota_rule:
        return "Default: equal shares of the machine, unless each host can have a core."
    if key == "client_timeout_ms" and any(point.faults for point in points):
        return "Default: fitted to the expected latency."
    return ""


def _default_value(point: RunConfig, key: str) -> str:
    """Return a default, or how it is chosen if the point holds only a placeholder."""
    if key in point.planned.split():
        return "sized automatically" if key == CLIENTS else "chosen by pilot simulations"
    value = with_unit(key, getattr(point, key))
    if key not in ("warmup_s", "duration_s") or point.run_length == "fixed":
        return value
    return "until steady" if point.run_length == "until_steady" else f"at most {value}"


def runs_text(suite: Suite) -> str:
    """Return the number of runs of a suite, such as "12 runs"."""
    if suite.searches_peaks:
        return f"A search, then {_bound(suite)} {counted(size.count_runs(suite), 'run')}"
    if suite.precision and suite.runs_per_point > suite.repeats_min:
        return f"{suite.point_count * suite.repeats_min:,} to {size.count_runs(suite):,} runs"
    return counted(size.count_runs(suite), "run")


def describe_factors(suite: Suite) -> str:
    """Return the run count as a product of factors, or "" for a single run."""
    times = " \N{MULTIPLICATION SIGN} "
    load_count = size.count_loads(suite)
    suite = size.without_loads(suite)
    if any(key in case for case in suite.cases.values() for key in suite.axes):
        factors = [f"{counted(suite.point_count, 'point')} in {counted(len(suite.cases), CASES)}"]
    else:
        factors = [f"{len(suite.cases)} cases"] if len(suite.cases) > 1 else []
        factors += [
            _describe_axis(field_of(key, suite), len(axis))
            for key, axis in suite.axes.items()
            if axis[1:]
        ]
    if load_count > 1:
        factors.append(f"{_bound(suite)} {load_count} loads")
    if suite.runs_per_point > suite.repeats_min:
        factors.append(f"{suite.repeats_min} to {suite.runs_per_point} repeats")
    elif suite.repeats_min > 1:
        factors.append(f"{suite.repeats_min} repeats")
    return times.join(factors)


def _bound(suite: Suite) -> str:
    """Return what a search's count is worth. The probes for a latency limit are only estimated."""
    return "roughly" if suite.load and suite.p99_limit_ms else "up to"


def _describe_axis(key: str, count: int) -> str:
    if key == "protocol":
        return f"{count} protocols"
    return f"{count} values of {FIELDS[key].label.lower()}"


def time_text(suite: Suite, destination: Destination, time_s: float, *, is_job: bool) -> str:
    """Return the expected time, given the result of `size.checked_time_s`."""
    duration = f"About {format_duration(time_s)} on {'the cluster' if is_job else 'this machine'}"
    if not destination.finished_ids:
        return duration
    missing = len(size.missing_runs(suite, destination))
    if not missing:
        return "All of these runs are finished"
    if size.is_open_ended(suite):
        return f"{duration}, for the remaining runs"
    return f"{duration}, for the {counted(missing, 'missing run')}"


def notes(origin: Origin, result: Review) -> Iterator[str]:
    """Yield notes on aspects of the suite that no field shows."""
    suite = result.suite
    if suite is None:
        return
    for key, value in origin.kept.items():
        if key != REFERENCE_RATE:
            yield f"The sweep keeps {key} = {value} from {origin.name}."
    if suite.reference_rate_rps and size.has_automatic_rates(suite):
        yield (
            f"Latency is compared at {with_unit(RATE, suite.reference_rate_rps)}, unless that "
            "exceeds half the lowest peak."
        )
    for key in sorted(loads.unused_keys(result.load)):
        if any(key in origin.suite.cases[name] for name in suite.cases):
            yield f"The load that you chose replaces {key} in the cases."
    if origin.suite.description and not suite.description:
        yield f"The description of {origin.name} is dropped, because the settings have changed."
    live = [point for point in result.points if point.backend != "simulation"]
    if result.is_job and any(point.is_modelled for point in live):
        yield "These hosts have modelled limits, so the sweep does not measure your machines."
    is_continued = result.destination is not None and result.destination.finished_ids
    if is_continued and live and not result.is_job:
        yield "Runs on Ray depend on the machine. Add them only on the machine of the earlier runs."
    has_randomness = suite.load or any(map(is_random, result.points))  # Open loops are random.
    if suite.repeats_min > 1 and result.points and not has_randomness:
        yield (
            "These simulations have no random arrivals, delays or keys, so repeats may be "
            "identical. Add jitter_ms to vary them."
        )
