"""Writes the commands that repeat the selected points of the page "Runs".

They set only what the user asked for, so Paxoscope chooses the rest as it did before. They never
plan a point that the folder has not measured.
"""

import json
from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Any

import pandas as pd

from dashboards.app.pages.runs import earlier_points
from dashboards.app.pages.runs.figure_menu import Selection
from experiments.analysis import rows_of
from experiments.schema import CHOSEN, as_asked, at_rates, has_rates
from experiments.schema.rows import IN_LAST_SUITE
from experiments.suite import AUTO
from experiments.text import rerun_command

_RATE = "arrival_rate_rps"

_NOT_SETTINGS = ("own_files", "folder")
"""Columns that can distinguish points, but that a command cannot set."""

Design = tuple[Any, ...]
"""The values of the asked settings. With `load = "auto"`, each design has its own rates."""


def commands(chosen: Selection) -> str:
    """Return a line for each folder, or several if one would plan points that were not run."""
    names = chosen.points["folder"].unique()
    lines = []
    for name in names:
        parts = list(_overrides_in(chosen, name))
        out = f"again/{name}" if len(names) > 1 else "again"
        for number, overrides in enumerate(parts, start=1):
            own_out = f"{out}/{number}" if len(parts) > 1 else out
            command = ["run", str(chosen.folders[name] / "suite.toml"), "--out", own_out]
            for key, values in overrides.items():
                command += ["--set", f"{key}={_spelled(values)}"]
            lines.append(rerun_command(chosen.results.runs([name]), command))
    return "\n".join(lines)


def _overrides_in(chosen: Selection, name: str) -> Iterator[dict[str, list[Any]]]:
    """Yield the overrides for a folder's last suite, and then for points of earlier suites."""
    runs = chosen.results.runs([name])
    points = chosen.results.points([name])  # Their cases are not labelled with folders.
    is_of_last = points.index.isin(runs.loc[runs[IN_LAST_SUITE], "point"])
    if not is_of_last.any():  # Without a run of the last suite, nothing tells them apart.
        is_of_last = ~is_of_last
    last, earlier = points[is_of_last], points[~is_of_last]
    keys = [key for key in chosen.results.origins([name]).asked if key not in _NOT_SETTINGS]
    if len(selected := last[last.index.isin(chosen.points.index)]):
        for each in _overrides(last, selected, keys):
            # A rate would replace a chosen load.
            yield each | ({"load": [AUTO]} if _RATE in each and has_rates(last) else {})
    if len(selected := earlier[earlier.index.isin(chosen.points.index)]):
        yield from earlier_points.overrides_of(selected, earlier, last)


def _overrides(
    points: pd.DataFrame, selected: pd.DataFrame, keys: Sequence[str]
) -> Iterator[dict[str, list[Any]]]:
    """Yield the values to set, for each command that the `selected` points need."""
    measured, wanted = _rates_by_design(points, keys), _rates_by_design(selected, keys)
    if all(wanted[design] in ((), measured[design]) for design in wanted):
        yield _narrowed(list(wanted), list(measured), keys)  # The search finds the rates again.
        return
    designs_by_rates = defaultdict(list)
    for design, rates in wanted.items():
        designs_by_rates[rates].append(design)
    for rates, designs in designs_by_rates.items():
        # A command runs every combination of its values, and so may cover further designs.
        values = [set(column) for column in zip(*designs, strict=True)]
        covered = (
            each for each in measured if all(map(set.__contains__, values, each, strict=True))
        )
        is_measured = all(set(rates) <= set(measured[each]) for each in covered)
        for part in [designs] if is_measured else [[each] for each in designs]:
            yield _narrowed(part, list(measured), keys) | ({_RATE: list(rates)} if rates else {})


def _rates_by_design(points: pd.DataFrame, keys: Sequence[str]) -> dict[Design, tuple[float, ...]]:
    """Return the rates of `load = "auto"` for each design. Other sweeps' designs have none."""
    rates: dict[Design, set[float]] = {design: set() for design in rows_of(as_asked(points), keys)}
    for *design, rate_rps in rows_of(as_asked(at_rates(points)), [*keys, _RATE]):
        rates[tuple(design)].add(int(rate_rps) if rate_rps == int(rate_rps) else rate_rps)
    return {design: tuple(sorted(own)) for design, own in rates.items()}


def _narrowed(
    designs: Sequence[Design], measured: Sequence[Design], keys: Sequence[str]
) -> dict[str, list[Any]]:
    """Return the values of each setting of which the `designs` lack some. None is a placeholder."""
    narrowed = {}
    for position, key in enumerate(keys):
        values = list(dict.fromkeys(design[position] for design in designs))
        is_filtered = len(values) < len({design[position] for design in measured})
        if is_filtered and CHOSEN not in values and AUTO not in values:
            narrowed[key] = values
    return narrowed


def _spelled(values: Sequence[Any]) -> str:
    """Return one or more values as `--set` takes them."""
    value = values[0] if len(values) == 1 else values
    return value if isinstance(value, str) else json.dumps(value)
