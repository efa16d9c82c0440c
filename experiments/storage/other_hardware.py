"""Keeps the result of a folder on one kind of hardware.

Unmodelled hosts measure their nodes, and a sweep may be resumed on other ones. So the runs of only
one kind of hardware count, and no point, curve or ratio mixes two. The other runs stay stored.

Hardware is what the hosts had, not which nodes they were: an equal replacement changes nothing.
"""

from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

import pandas as pd

from actors.faults import schedule
from actors.notation.formatting import listed
from experiments.schema.peak_roles import without_lower_loads
from experiments.schema.real_hosts import on_real_hosts
from experiments.schema.validity import OTHER_HARDWARE, is_valid
from experiments.storage.placements import misplaced_ids, placed_runs, point_numbers

_MEASURED = ["link_mbit_s", "own_node", "host_cores", "host_cpu_id", "cpu_model", "machines"]


class _Feature(NamedTuple):
    """One property of the hosts."""

    texts: pd.Series[str]
    """Its value in each run, or nan if unknown. An unknown value matches any other."""
    settings: Sequence[str]
    """The settings that may change it on the same cluster. Only runs that share them compare."""
    difference: str = "{} instead of {}"


def invalidate_other_hardware(runs: pd.DataFrame, answer_ids: Collection[str]) -> pd.DataFrame:
    """Return runs whose outcome begins with `OTHER_HARDWARE` unless they ran on the main one.

    The main hardware has measured the most of the last suite's accepted runs, `answer_ids`. Of
    equals, it is the earliest.
    """
    real = runs[is_valid(runs) & on_real_hosts(runs)]
    if len(real[_MEASURED].drop_duplicates()) < 2:
        return runs
    real = real[~real["run_id"].isin(misplaced_ids(placed_runs(real)))]  # They will be repeated.
    # Up to release 1.1, a `limit` fault changed the recorded cores and link rate.
    real = real.assign(limit_faults=real["faults"].where(real["faults"].map(_sets_limits), ""))
    features = list(_features(real))
    kinds = real.groupby([each.texts for each in features], dropna=False).ngroup()
    main_first = real.loc[_main_first(real, kinds, answer_ids)]
    differences = pd.concat([_differences(each, main_first) for each in features])
    outcomes = differences.groupby(level=0).agg(lambda texts: OTHER_HARDWARE + listed(texts))
    return runs.assign(outcome=outcomes.reindex(runs.index).fillna(runs["outcome"]).astype(str))


def _sets_limits(faults: str) -> bool:
    return "limit" in schedule.verbs_of(faults)


def _features(runs: pd.DataFrame) -> Iterator[_Feature]:
    of_nodes = ["host_labels"]
    if (runs["machines"] != 1).any():  # More hosts may have to use weaker machines.
        of_nodes += ["replicas", "placement", "pairing"]
    of_limits = [*of_nodes, "slow_hosts", "limit_faults"]
    rates = runs["link_mbit_s"].mask(runs["link_mbit_s"].isna() & (runs["own_node"] > 0), 0.0)
    yield _Feature(rates.map(_links, na_action="ignore"), of_limits)
    cores = runs["host_cores"].map("{:g}-core hosts".format, na_action="ignore")
    yield _Feature(cores, [*of_limits, "cores_per_host", "soft_quota_cores"])
    # `cpu_model` describes the machine that started the runs, which on a cluster may be no host.
    cpu_ids = runs["host_cpu_id"].where(runs["machines"] > 1)
    yield _Feature(runs["cpu_model"].mask(runs["machines"] > 1), of_nodes)
    yield _Feature(cpu_ids.map(str, na_action="ignore"), of_nodes, "another CPU model")
    machines = runs["machines"].where(runs["nodes"] > 1).clip(upper=2)
    yield _Feature(machines.map({1: "one machine", 2: "several machines"}), of_nodes)


def _links(rate_mbit_s: float) -> str:
    return f"{rate_mbit_s:,g} Mbit/s links" if rate_mbit_s else "links without a known limit"


def _main_first(
    runs: pd.DataFrame, kinds: pd.Series[int], answer_ids: Collection[str]
) -> pd.Index[int]:
    """Return the index of the runs, ordered by how much their kind of hardware has measured."""
    points = point_numbers(runs)
    results = runs[runs["run_id"].isin(answer_ids)]

    def count_points(rows: pd.DataFrame) -> pd.Series[int]:
        return points.where(runs["run_id"].isin(rows["run_id"])).groupby(kinds).transform("nunique")

    ranks = {
        # Lower loads are derived from their peak, and say little without it.
        "highest_loads": -count_points(without_lower_loads(results)),
        "points": -count_points(results),
        "started_at": runs["started_at"].groupby(kinds).transform("min"),
        "kind": kinds,
    }
    return pd.DataFrame(ranks).sort_values(list(ranks)).index


def _differences(feature: _Feature, main_first: pd.DataFrame) -> pd.Series[str]:
    """Describe the feature for each run that differs in it from the main hardware."""
    texts = feature.texts[main_first.index].dropna()
    main = texts.groupby([main_first[key] for key in feature.settings]).transform("first")
    differs = texts != main
    phrases = map(feature.difference.format, texts[differs], main[differs], strict=True)
    return pd.Series(list(phrases), texts.index[differs], object)
