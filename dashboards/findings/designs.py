"""Reports which way to offload a leader is best under each condition, and what the others reach."""

from collections.abc import Sequence

import numpy as np
import pandas as pd

from dashboards.findings.comparison import SAME_SHARE, Row
from dashboards.findings.facts import NO_PEAK, Fact
from dashboards.findings.relief import usual_hosts
from dashboards.findings.words import how_often, kind_of_hosts, real_machines
from dashboards.plots.designs import THROUGHPUT, Panel, classified
from dashboards.style import theme
from dashboards.style.markup import listed
from experiments.results.limits import is_peak

_CONDITIONS = ("request_bytes", "faults", "regions", "arrival_rate_rps", "kv_conflict_fraction")
"""The settings that distinguish the panels."""


def designs_in_words(points: pd.DataFrame) -> tuple[str, list[Fact], str]:
    """Return the main sentence, a fact for each panel of the figure, and the conditions."""
    found = classified(points)
    hosts = usual_hosts(found)
    by_panel: dict[Panel, list[Row]] = {}
    for row in found[found["replicas"] == hosts].to_dict("records"):
        by_panel.setdefault(row["panel"], []).append(row)
    panels = sorted(by_panel)
    peaks = [each for each in panels if not each.is_price]
    main = peaks[len(peaks) // 2] if peaks else panels[0]
    facts = [_fact(each, by_panel[each], hosts) for each in panels]
    point = by_panel[main][0]
    machines = real_machines({**point, "dilation": points["dilation"].max()})
    where = f"Measured on {hosts} {kind_of_hosts(point)}.{machines}"
    conditions = f"{where} {how_often(point, points['repeats'])}"
    return _sentence(main, by_panel[main], hosts), facts, conditions


def _sentence(panel: Panel, rows: Sequence[Row], hosts: int) -> str:
    """Compare all designs with the first, which has one leader if any has."""
    first, *others = rows
    condition = f"{panel.title}, {hosts} hosts"
    if panel.is_price or not (others and is_peak(first)):
        return f"{condition}: the {_values(panel, rows)}"
    gains = listed(
        f"{'' if is_peak(row) else 'at least '}{row[THROUGHPUT] / first[THROUGHPUT]:.1f} times "
        f"with {row['design']}"
        for row in others
    )
    return f"{condition}: against {first['design']}, the peak throughput is {gains}."


def _fact(panel: Panel, rows: Sequence[Row], hosts: int) -> Fact:
    sign = -1 if panel.measure == THROUGHPUT else 1
    best = min(rows, key=lambda row: np.nan_to_num(sign * row[panel.measure], nan=np.inf))
    equal = [row["design"] for row in rows if _is_close(row, best, panel.measure)]
    value = f"{len(equal)} designs are about equal" if equal[1:] else f"Best: {best['design']}"
    if panel.measure == THROUGHPUT and not all(map(is_peak, rows)):
        value = NO_PEAK
    settings = {key: best[key] for key in _CONDITIONS}
    return Fact(panel.title, value, f"The {_values(panel, rows)}", {**settings, "replicas": hosts})


def _is_close(one: Row, other: Row, measure: str) -> bool:
    """Return whether two points differ too little to tell, or their intervals overlap."""
    low = max(each[f"{measure}_low"] for each in (one, other))
    high = min(each[f"{measure}_high"] for each in (one, other))
    return bool(low - high <= SAME_SHARE * other[measure])


def _values(panel: Panel, rows: Sequence[Row]) -> str:
    each = (
        f"{theme.measured(row, panel.measure, panel.unit)} with {row['design']}" for row in rows
    )
    return f"{panel.axis.lower()} is {listed(each)}."
