"""The tags of a sweep: the conditions that do not vary, where it ran, and how its runs ended."""

import math
from collections.abc import Iterator
from typing import Literal, NamedTuple

import pandas as pd

from actors.plugins.spelling import counted
from actors.protocols.config import CPU_COSTS
from experiments.analysis.result_checks import RULES
from experiments.overview import setting_words
from experiments.overview.numbers import TIMES
from experiments.overview.study import Study
from experiments.results.bottlenecks.host_resources import OF_THE_MODEL
from experiments.results.estimates.peaks import as_asked
from experiments.results.estimates.points import CHOSEN, is_valid
from experiments.results.storage.tables import OK

Tone = Literal["plain", "good", "warning", "error"]

_UNDECIDED = "weak-verdict"
_OUTAGE = "outage"

_RULE_NAMES = {
    "lag": "late messages",
    "no-warmup": "short warm-up",
    "too-short": "few tail samples",
}
"""Words for the warnings whose names do not speak for themselves."""


class Tag(NamedTuple):
    """A few words about all runs of a sweep."""

    text: str
    tone: Tone = "plain"


def conditions(points: pd.DataFrame) -> list[str]:
    """Return the main settings that all points share, the most important first."""
    asked = as_asked(points)
    first = asked.iloc[0]

    def is_shared(*keys: str) -> bool:
        given = (key == "clients" or first[key] != CHOSEN for key in keys)
        return all(given) and all((asked[key] == first[key]).all() for key in keys)

    def phrase(key: str) -> str:
        return setting_words.phrase(key, first[key], asked["service"].unique())

    has_workload = first["workload"] != "none"
    load = "arrival_rate_rps" if first["arrival_rate_rps"] else "clients"
    is_symmetric = first["egress_mbit_s"] == first["ingress_mbit_s"]
    keys = "faults", "slow_hosts", "replicas", "workload" if has_workload else "request_bytes"
    texts = [phrase(key) for key in keys if is_shared(key) and first[key] != ""]
    if is_symmetric and first["egress_mbit_s"] and is_shared("egress_mbit_s", "ingress_mbit_s"):
        texts += setting_words.value_texts("egress_mbit_s", [first["egress_mbit_s"]]).values()
    elif not is_symmetric:
        texts += [phrase(key) for key in ("egress_mbit_s", "ingress_mbit_s") if is_shared(key)]
    if asked[list(CPU_COSTS)].any(axis=1).all():
        texts.append("modelled CPU")
    if is_shared(load, "arrival_rate_rps"):
        texts.append(phrase(load))
    disturbances = "network_delay_ms", "jitter_ms", "loss_fraction"
    texts += [phrase(key) for key in disturbances if first[key] and is_shared(key)]
    if first["crash_model"] == "full" and is_shared("crash_model", "disk"):
        texts.append(phrase("disk" if first["disk"] != "none" else "crash_model"))
    return texts


def places(runs: pd.DataFrame) -> list[str]:
    """Return where some runs took place."""
    is_modelled = runs[list(OF_THE_MODEL)].any(axis=1)
    is_on_ray = runs["backend"].isin(("ray", "null_actor"))
    texts = []
    real = runs[is_on_ray & ~is_modelled]
    if len(real):
        texts.append(_real_place(real))
    if (is_on_ray & is_modelled).any():
        texts.append("on Ray, with modelled hosts")
    return [*texts, *setting_words.value_texts("backend", runs["backend"][~is_on_ray]).values()]


def _real_place(runs: pd.DataFrame) -> str:
    nodes = runs["nodes"].max()  # It is nan if all have failed.
    machines = runs["machines"].max()
    if machines > 1:
        return f"on {machines:.0f} machines"
    if nodes > 1 and math.isnan(machines):  # Older results do not say whose nodes these were.
        return f"on {nodes:.0f} Ray nodes"
    quota_cores = runs["host_cores"].where(runs["ray_cores"].notna()).min()
    quota = f", {quota_cores:g} cores per host" if quota_cores > 0 else ""
    return f"on Ray, on one machine{quota}"


def about_runs(study: Study) -> Iterator[Tag]:
    """Yield where the runs of a study took place, how they ended, and what concerns most."""
    runs = study.runs
    valid = runs[is_valid(runs)]
    yield from map(Tag, places(valid))
    if (dilation := valid["dilation"][valid["backend"] != "simulation"].max()) > 1:
        yield Tag(f"slowed up to {dilation:g}{TIMES}")
    if study.p99_ms_max < math.inf:
        yield Tag(f"best with p99 \N{LESS-THAN OR EQUAL TO} {study.p99_ms_max:g} ms")
    yield from _outcomes(runs, is_undecided=_UNDECIDED in set(study.warnings["rule"]))
    if earlier := len(study.all_runs) - len(runs):
        yield Tag(f"without {counted(earlier, 'earlier run')}")
    runs_by_rule = study.shown(study.warnings).groupby("rule", sort=False)["run_id"].nunique()
    for name, count in runs_by_rule.items():
        if RULES[str(name)].severity == "warning" and 2 * count > len(runs) and name != _OUTAGE:
            yield Tag(rule_name(str(name)), "warning")


def _outcomes(runs: pd.DataFrame, *, is_undecided: bool) -> Iterator[Tag]:
    total = counted(len(runs), "run")
    failed = int((runs["outcome"] != OK).sum())
    unsafe = int((~is_valid(runs)).sum()) - failed
    if unsafe:
        yield Tag(f"{unsafe:,} of {total} unsafe", "error")
    if failed:
        yield Tag(f"{failed:,} of {total} failed", "error")
    if down := int((runs["outage"] != "").sum()):
        yield Tag(f"down in {down:,} of {total}", "warning")
    if unsafe or failed:
        return
    if is_undecided:
        yield Tag(f"{total}, safety undecided", "warning")
    else:
        yield Tag(f"{total}, all safe" if len(runs) > 1 else f"{total}, safe", "good")


def rule_name(name: str) -> str:
    """Return the name of a warning as words, such as "few batches"."""
    return _RULE_NAMES.get(name, name.replace("-", " "))
