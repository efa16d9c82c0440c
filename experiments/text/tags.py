"""The tags of a sweep: the conditions that do not vary, where it ran, and how its runs ended."""

import math
from collections.abc import Iterator
from typing import Literal, NamedTuple

import pandas as pd

from actors.cluster.links import relative_speed, slower_links
from actors.notation.formatting import counted, format_rounded, listed
from actors.protocols.config import CPU_COSTS
from experiments.analysis.comparison_table.table import ComparisonTable
from experiments.analysis.estimates.ratio import TIE_SHARE
from experiments.analysis.real_cores import CoreKind, cores_by_kind, has_lifted_quota
from experiments.analysis.regions import place_in_regions
from experiments.analysis.sweep import Sweep
from experiments.analysis.variation import executes_on_all_cores
from experiments.analysis.warnings.fixes import Fix
from experiments.metrics.host_usage import has_single_leader
from experiments.schema.measures import SURVEYED_LINK, THROUGHPUT
from experiments.schema.peak_roles import TRIAL, as_asked
from experiments.schema.points import CHOSEN
from experiments.schema.real_hosts import on_real_hosts
from experiments.schema.rows import points_in
from experiments.schema.validity import has_failed, is_on_other_hardware, is_unsafe, is_valid
from experiments.storage.presentations import protocol_name
from experiments.suite.defaults import default_settings
from experiments.suite.run_config import IMPLIED
from experiments.text import setting_names
from experiments.text.curve_sentences import limit_phrase
from experiments.text.numbers import TIMES
from experiments.text.places import place_name
from experiments.text.survey_text import slower_link_sentence

Tone = Literal["plain", "good", "warning", "error"]

_UNDECIDED = "weak-verdict"
_REGIONS_NAMED_MAX = 5
_CLIENT_REGIONS_NAMED_MAX = 2
_OF_CPU = ("modelled_cores", "cpu_us_per_executed_request")
"""The settings of a modelled CPU that are tags if they differ from the profile."""

_CPU_BOUND_RPS = 10_000
"""From about this throughput, a real CPU matters: it half fills a core of the profile java17."""

_CORES = {
    CoreKind.QUOTA: "{}-core quota per host",
    CoreKind.SOFT_QUOTA: "{}-core soft quota per host",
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
    """Return the main settings that all points share, the most decisive first.

    A page may have room for only a few. So the departures from an ordinary setup lead: a reader
    cannot guess them, and would take their effect for the protocols'.
    """
    shared = _SharedSettings(points)
    texts = [*_departures(shared), *_setup(shared, points)]
    is_simulated = (points["backend"] == "simulation").all()
    if is_simulated and not points[list(CPU_COSTS)].any(axis=None):
        is_decisive = points[THROUGHPUT].max() >= _CPU_BOUND_RPS
        texts.insert(0 if is_decisive else len(texts), "unlimited CPU")
    return [*shared.if_set("faults", "slow_hosts", "hosts_down"), *_clients_apart(points), *texts]


class _SharedSettings:
    """The settings that the user has given to all of some points."""

    def __init__(self, points: pd.DataFrame) -> None:
        self.asked = as_asked(points)
        self.first = self.asked.iloc[0]

    def has(self, *keys: str) -> bool:
        given = (key == "clients" or self.first[key] != CHOSEN for key in keys)
        return all(given) and all((self.asked[key] == self.first[key]).all() for key in keys)

    def phrases(self, *keys: str) -> list[str]:
        """Return a phrase for each of these settings that is shared."""
        services = self.asked["service"].unique()
        shared = filter(self.has, keys)
        return [setting_names.setting_phrase(key, self.first[key], services) for key in shared]

    def if_set(self, *keys: str) -> list[str]:
        """Return the `phrases` of the settings that are neither 0 nor empty."""
        return self.phrases(*(key for key in keys if self.first[key]))

    def if_changed(self, *keys: str) -> list[str]:
        """Return the `phrases` of the settings that differ from their presets."""
        presets = default_settings(*(self.first[key] for key in IMPLIED))
        return self.phrases(*(key for key in keys if self.first[key] != presets[key]))

    @property
    def models_cpu(self) -> bool:
        return bool(self.asked[list(CPU_COSTS)].any(axis=1).all())


def _departures(shared: _SharedSettings) -> Iterator[str]:
    """Yield what differs from hosts that order writes in memory, with short replies."""
    asked = shared.asked
    yield from shared.if_changed("overhead_bytes_per_reply")
    if (asked["service"] == "kv").all() and not asked["kv_trace"].any():
        yield from shared.phrases("kv_get_fraction")
    if (asked["crash_model"] == "full").all():
        yield from shared.if_set("disk_sync_ms")
    if shared.models_cpu:
        yield from shared.if_changed(*_OF_CPU)
    if (asked["execution_threads"] > 1).any() and asked["cpu_us_per_executed_request"].any():
        is_on_all_cores = executes_on_all_cores(asked)
        yield from (
            ["parallel execution"] if is_on_all_cores else shared.phrases("execution_threads")
        )
    yield from shared.if_set("hot_host_fraction", "loss_fraction")


def _setup(shared: _SharedSettings, points: pd.DataFrame) -> Iterator[str]:
    """Yield the hosts, the requests, the network and the load."""
    first = shared.first
    requests = "request_bytes" if first["workload"] == "none" else "workload"
    yield from shared.phrases("replicas", requests)
    if first["regions"] and shared.has("regions"):
        yield from _regions(points)
    if first["egress_mbit_s"] != first["ingress_mbit_s"]:
        yield from shared.phrases("egress_mbit_s", "ingress_mbit_s")
    elif first["egress_mbit_s"] and shared.has("egress_mbit_s", "ingress_mbit_s"):
        yield from setting_names.value_texts("egress_mbit_s", [first["egress_mbit_s"]]).values()
    if shared.models_cpu and not shared.if_changed(*_OF_CPU):
        yield "modelled CPU"
    if shared.has("arrival_rate_rps"):
        yield from shared.phrases("arrival_rate_rps" if first["arrival_rate_rps"] else "clients")
    if _does_delay_matter(points):
        yield from shared.if_set("network_delay_ms")
    yield from shared.if_set("jitter_ms")
    if first["crash_model"] == "full" and shared.has("crash_model", "disk"):
        yield from shared.phrases("disk") if first["disk"] != "none" else ["durable log"]


def _regions(points: pd.DataFrame) -> Iterator[str]:
    """Yield the hosts' regions and the leader's, for points that share the setting `regions`."""
    hosts = place_in_regions(points["regions"].iloc[0], points["replicas"].max(), 0).hosts
    names = [place_name(region) for region in dict.fromkeys(hosts)]
    further = len(names) - _REGIONS_NAMED_MAX
    text = ", ".join(names[:_REGIONS_NAMED_MAX]) + (f" and {further} more" if further > 0 else "")
    yield f"hosts in {text}" if _clients_apart(points) else text
    if any(map(has_single_leader, points_in(points))) and not points["hosts_down"].any():
        yield f"{'initial leader' if points['leader_changes'].any() else 'leader'} in {names[0]}"


def _clients_apart(points: pd.DataFrame) -> list[str]:
    """Return a tag with the clients' regions, if all points share them and some hosts do not."""
    if not points["regions"].all():
        return []
    deployments = points[["regions", "replicas", "client_actors"]].drop_duplicates()
    placements = [place_in_regions(*each) for each in deployments.itertuples(index=False)]
    regions, *others = {tuple(dict.fromkeys(each.client_actors)) for each in placements}
    if others or all({*each.hosts} == {*regions} for each in placements):
        return []
    if len(regions) > _CLIENT_REGIONS_NAMED_MAX:
        return [f"clients in {len(regions)} regions"]
    return [f"clients in {listed(map(place_name, regions))}"]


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
    is_real = on_real_hosts(runs)
    is_on_ray = runs["backend"].isin(("ray", "null_actor"))
    texts = []
    real = runs[is_real]
    if len(real):
        texts.append(", ".join([_real_place(real), *_real_limits(real)]))
    modelled = runs[is_on_ray & ~is_real]
    if len(modelled):
        texts.append(", ".join(["on Ray, with modelled hosts", *_real_cores(modelled)]))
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
    slowest_mbit_s = float(runs[list(SURVEYED_LINK)].min().min())
    is_as_stated = rates.notna().any() and relative_speed(slowest_mbit_s, [rates.min()]) == 1
    if slowest_mbit_s > 0 and not is_as_stated:
        yield f"slowest link {format_rounded(slowest_mbit_s, 2)} Mbit/s"
    elif rates.any():
        texts = setting_names.value_texts("egress_mbit_s", sorted(rates.dropna().unique()))
        yield f"{listed(texts.values(), 'or')} links{_unless_all(rates)}"
    yield from _real_cores(runs)


def _real_cores(runs: pd.DataFrame) -> Iterator[str]:
    runs = runs[~has_lifted_quota(runs)]
    for kind, cores in cores_by_kind(runs).items():
        amount = listed((f"{each:g}" for each in sorted(cores.unique())), "or")
        text = _CORES[kind].format(amount, "core" if amount == "1" else "cores")
        yield text + _unless_all(cores.reindex(runs.index))


def _unless_all(limits: pd.Series[float]) -> str:
    return " in some runs" if limits.hasnans else ""


def about_runs(sweep: Sweep) -> Iterator[Tag]:
    """Yield where the runs of a sweep took place, and how they ended."""
    runs = sweep.runs
    valid = runs[is_valid(runs)]
    yield from map(Tag, places(valid))
    if (dilation := valid["dilation"][valid["backend"] != "simulation"].max()) > 1:
        yield Tag(f"up to {dilation:g}{TIMES} time dilation")
    if sweep.p99_ms_max < math.inf:
        yield Tag(f"best with {limit_phrase(sweep.p99_ms_max)}")
    if not sweep.points.empty and (repeats := sweep.points["repeats"]).max() > 1:
        counts = dict.fromkeys([f"{repeats.min():,}", f"{repeats.max():,}"])
        yield Tag("\N{EN DASH}".join(counts) + " repeats")
    yield from _outcomes(runs, is_undecided=_UNDECIDED in set(sweep.warnings["rule"]))
    if earlier := len(sweep.all_runs) - len(runs):
        yield Tag(f"{counted(earlier, 'earlier run')} excluded")


def _outcomes(runs: pd.DataFrame, *, is_undecided: bool) -> Iterator[Tag]:
    runs = runs[~is_on_other_hardware(runs)]  # A caveat states these.
    total = counted(len(runs), "trial" if set(runs["peak_role"]) == {TRIAL} else "run")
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


def slower_nodes(sweep: Sweep) -> Iterator[Tag]:
    """Yield a tag for each node whose link the sweep's survey has found to be slower."""
    survey = sweep.context.suite.survey
    for link, share in slower_links(survey.links if survey else ()):
        yield Tag(f"slow link at {link.address}", "warning", slower_link_sentence(link, share))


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
