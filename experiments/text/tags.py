"""The tags of a sweep: the conditions that do not vary, where it ran, and how its runs ended."""

import math
from collections.abc import Iterator
from typing import Literal, NamedTuple

import pandas as pd

from actors.notation.formatting import counted, listed
from actors.protocols.config import CPU_COSTS
from experiments.analysis.comparison_table.table import ComparisonTable
from experiments.analysis.estimates.ratio import TIE_SHARE
from experiments.analysis.real_cores import CoreKind, cores_by_kind
from experiments.analysis.regions import place_in_regions
from experiments.analysis.sweep import Sweep
from experiments.analysis.variation import executes_on_all_cores
from experiments.analysis.warnings.fixes import Fix
from experiments.metrics.bottlenecks.host_resources import OF_THE_MODEL
from experiments.metrics.host_usage import has_single_leader
from experiments.schema.peak_roles import as_asked
from experiments.schema.points import CHOSEN
from experiments.schema.rows import points_in
from experiments.schema.validity import has_failed, is_on_other_hardware, is_unsafe, is_valid
from experiments.storage.presentations import protocol_name
from experiments.suite.defaults import default_settings
from experiments.suite.run_config import IMPLIED
from experiments.text import setting_names
from experiments.text.numbers import TIMES
from experiments.text.places import place_name

Tone = Literal["plain", "good", "warning", "error"]

_UNDECIDED = "weak-verdict"
_REGIONS_NAMED_MAX = 5
_OF_CPU = ("modelled_cores", "cpu_us_per_executed_request")
"""The settings of a modelled CPU that are tags if they differ from the profile."""

_CORES = {
    CoreKind.QUOTA: "{}-core quota per host",
    CoreKind.PINNED: "{} pinned {} per host",
    CoreKind.UNPINNED: "{} unpinned {} per host",
    CoreKind.SHARED: "{} shared {}",
}

_RULE_NAMES = {
    "lag": "late messages",
    "no-warmup": "short warm-up",
    "too-short": "few tail samples",
    "late-retry": "late client retry",
    "costly-catch-up": "costly catch-up",
    "unsteady": "not converged",
    "offered-rate-missed": "overloaded",
    "outage": "service down",
    "changing-leader": "unstable leader",
    "mixed-code": "mixed code versions",
    "mixed-frames": "mixed client batching",
    "saturated-client-actor": "saturated client process",
}
"""Labels for the warnings whose names are not self-explanatory."""


class Tag(NamedTuple):
    """A few words about all runs of a sweep."""

    text: str
    tone: Tone = "plain"
    detail: str = ""
    """The explanation of a caveat. Pages fold it into the tag."""
    fix: Fix | None = None


def conditions(points: pd.DataFrame) -> list[str]:
    """Return the main settings that all points share, the most important first."""
    asked = as_asked(points)
    first = asked.iloc[0]

    def is_shared(*keys: str) -> bool:
        given = (key == "clients" or first[key] != CHOSEN for key in keys)
        return all(given) and all((asked[key] == first[key]).all() for key in keys)

    def phrase(key: str) -> str:
        return setting_names.setting_phrase(key, first[key], asked["service"].unique())

    has_workload = first["workload"] != "none"
    load = "arrival_rate_rps" if first["arrival_rate_rps"] else "clients"
    is_symmetric = first["egress_mbit_s"] == first["ingress_mbit_s"]
    keys = "faults", "slow_hosts", "replicas", "workload" if has_workload else "request_bytes"
    texts = [phrase(key) for key in keys if is_shared(key) and first[key] != ""]
    if first["regions"] and is_shared("regions"):
        texts += _regions(points)
    if is_symmetric and first["egress_mbit_s"] and is_shared("egress_mbit_s", "ingress_mbit_s"):
        texts += setting_names.value_texts("egress_mbit_s", [first["egress_mbit_s"]]).values()
    elif not is_symmetric:
        texts += [phrase(key) for key in ("egress_mbit_s", "ingress_mbit_s") if is_shared(key)]
    if asked[list(CPU_COSTS)].any(axis=1).all():
        presets = default_settings(*(first[key] for key in IMPLIED))
        given = [key for key in _OF_CPU if is_shared(key) and first[key] != presets[key]]
        texts += [phrase(key) for key in given] or ["modelled CPU"]
    if (asked["execution_threads"] > 1).any() and asked["cpu_us_per_executed_request"].any():
        is_on_all_cores = executes_on_all_cores(asked)
        if is_on_all_cores or is_shared("execution_threads"):
            texts.append("parallel execution" if is_on_all_cores else phrase("execution_threads"))
    if first["hot_host_fraction"] and is_shared("hot_host_fraction"):
        texts.append(phrase("hot_host_fraction"))
    if is_shared(load, "arrival_rate_rps"):
        texts.append(phrase(load))
    delays = ["network_delay_ms"] if _does_delay_matter(points) else []
    disturbances = *delays, "jitter_ms", "loss_fraction"
    texts += [phrase(key) for key in disturbances if first[key] and is_shared(key)]
    if first["crash_model"] == "full" and is_shared("crash_model", "disk"):
        texts.append(phrase("disk") if first["disk"] != "none" else "durable log")
    return texts


def _regions(points: pd.DataFrame) -> Iterator[str]:
    """Yield the hosts' regions and the leader's, for points that share the setting `regions`."""
    hosts = place_in_regions(points["regions"].iloc[0], points["replicas"].max(), 0).hosts
    names = [place_name(region) for region in dict.fromkeys(hosts)]
    further = len(names) - _REGIONS_NAMED_MAX
    yield ", ".join(names[:_REGIONS_NAMED_MAX]) + (f" and {further} more" if further > 0 else "")
    if any(map(has_single_leader, points_in(points))) and not points["hosts_down"].any():
        yield f"{'initial leader' if points['leader_changes'].any() else 'leader'} in {names[0]}"


def _does_delay_matter(points: pd.DataFrame) -> bool:
    """Return whether `network_delay_ms` is noticeable beside the delays between regions."""
    keys = ["regions", "replicas", "network_delay_ms"]
    return any(
        2 * delay_ms
        > TIE_SHARE * min(place_in_regions(regions, replicas, 0).round_trips_ms, default=0)
        for regions, replicas, delay_ms in points[keys].drop_duplicates().itertuples(index=False)
    )


def places(runs: pd.DataFrame) -> list[str]:
    """Return where some runs took place."""
    is_modelled = runs[list(OF_THE_MODEL)].any(axis=1)
    is_on_ray = runs["backend"].isin(("ray", "null_actor"))
    texts = []
    real = runs[is_on_ray & ~is_modelled]
    if len(real):
        texts.append(", ".join([_real_place(real), *_real_limits(real)]))
    if (is_on_ray & is_modelled).any():
        texts.append("on Ray, with modelled hosts")
    return [*texts, *setting_names.value_texts("backend", runs["backend"][~is_on_ray]).values()]


def _real_place(runs: pd.DataFrame) -> str:
    nodes = runs["nodes"].max()  # It is nan if all have failed.
    machines = runs["machines"].max()
    if machines > 1:
        return f"on {machines:.0f} machines"
    if nodes > 1 and math.isnan(machines):  # Older results do not record the machines.
        return f"on {nodes:.0f} Ray nodes"
    return "on Ray, on one machine"


def _real_limits(runs: pd.DataFrame) -> Iterator[str]:
    """Yield the real link rates and the cores of the hosts."""
    rates = runs["link_mbit_s"]
    if rates.any():
        texts = setting_names.value_texts("egress_mbit_s", sorted(rates.dropna().unique()))
        yield f"{listed(texts.values(), 'or')} links{_unless_all(rates)}"
    for kind, cores in cores_by_kind(runs).items():
        amount = listed((f"{each:g}" for each in sorted(cores.unique())), "or")
        text = _CORES[kind].format(amount, "core" if amount == "1" else "cores")
        yield text + _unless_all(cores.reindex(runs.index))


def _unless_all(limits: "pd.Series[float]") -> str:
    return " in some runs" if limits.hasnans else ""


def about_runs(sweep: Sweep) -> Iterator[Tag]:
    """Yield where the runs of a sweep took place, and how they ended."""
    runs = sweep.runs
    valid = runs[is_valid(runs)]
    yield from map(Tag, places(valid))
    if (dilation := valid["dilation"][valid["backend"] != "simulation"].max()) > 1:
        yield Tag(f"up to {dilation:g}{TIMES} time dilation")
    if sweep.p99_ms_max < math.inf:
        yield Tag(f"best with p99 \N{LESS-THAN OR EQUAL TO} {sweep.p99_ms_max:g} ms")
    yield from _outcomes(runs, is_undecided=_UNDECIDED in set(sweep.warnings["rule"]))
    if earlier := len(sweep.all_runs) - len(runs):
        yield Tag(f"{counted(earlier, 'earlier run')} excluded")


def _outcomes(runs: pd.DataFrame, *, is_undecided: bool) -> Iterator[Tag]:
    runs = runs[~is_on_other_hardware(runs)]  # A caveat states these.
    total = counted(len(runs), "run")
    failed, unsafe = int(has_failed(runs).sum()), int(is_unsafe(runs).sum())
    if unsafe:
        yield Tag(f"{unsafe:,} of {total} unsafe", "error")
    if failed:
        yield Tag(f"{failed:,} of {total} failed", "error")
    if unsafe or failed:
        return
    if is_undecided:
        yield Tag(f"{total}, safety check inconclusive", "warning")
    else:
        yield Tag(f"{total}, all safe" if len(runs) > 1 else f"{total}, safe", "good")


def without_effect(table: ComparisonTable) -> Iterator[Tag]:
    """Yield a tag for each varied setting that does not affect every protocol."""
    for each in table.unaffected:
        noun = setting_names.setting_noun(each.key, table.points["service"])
        if each.are_all:
            yield Tag(f"{noun}: no effect", "warning", f"It has no effect, because {each.reason}.")
        else:
            yield Tag(f"{noun}: no effect on {listed(map(protocol_name, each.protocols), 'or')}")


def rule_name(name: str) -> str:
    """Return the display name of a warning, such as "few batches"."""
    return _RULE_NAMES.get(name, name.replace("-", " "))
