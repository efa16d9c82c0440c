"""Names what differs between two sweeps, as in "one-way delay: 0.1 → 5 ms"."""

import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import pandas as pd

from actors.notation.formatting import counted
from experiments.analysis import regressions
from experiments.analysis.sweep_pair import SweepPair
from experiments.analysis.variation import without_implied
from experiments.schema import suite_order
from experiments.schema.peak_roles import as_asked
from experiments.schema.points import POINT
from experiments.text import setting_names

_VALUES_MAX = 6

_ENVIRONMENT_NAMES = {
    "own_digests": "your files",
    "commit": "code version",
    "cpu_model": "CPU",
    "cores": "machine cores",
    "memory_bytes": "memory in bytes",
    "os": "operating system",
}

_FULL_COMMIT = re.compile(r"\b([0-9a-f]{8})[0-9a-f]{32}\b")


class Difference(NamedTuple):
    """One change from the baseline, as plain text."""

    name: str
    before: str
    after: str
    is_setting: bool

    @property
    def text(self) -> str:
        """The change in one line."""
        return f"{self.name}: {self.before} \N{RIGHTWARDS ARROW} {self.after}"


class PairText(NamedTuple):
    """What a page says about a sweep and its baseline."""

    differences: Sequence[Difference]
    """The changes from the baseline: settings first, then code, versions and hardware."""
    remark: str
    """What else a reader must know, or ""."""


def pair_text(pair: SweepPair) -> PairText:
    """Describe how a sweep differs from its baseline."""
    found = differences(pair.baseline.sweep.runs, pair.current.sweep.runs)
    matched, total = pair.point_counts
    if pair.obstacle:
        remark = pair.obstacle
    elif matched < total:
        remark = f"The sweeps share {matched:,} of {counted(total, 'point')}."
    elif not found:
        remark = "Settings, code, versions and machine are the same."
    else:
        remark = "" if found[0].is_setting else "The settings are the same."
    return PairText(found, remark)


def differences(baseline: pd.DataFrame, current: pd.DataFrame) -> list[Difference]:
    """Describe the `regressions.changes` between two run tables, and any changed axes."""
    changes = regressions.changes(baseline, current)
    is_setting = changes["kind"] == "configuration"
    keys = [*changes.loc[is_setting, "what"], *regressions.varying_settings(baseline, current)]
    found = list(_of_settings(list(dict.fromkeys(keys)), baseline, current))
    for key, *texts in changes.loc[~is_setting, ["what", "a", "b"]].itertuples(index=False):
        name = _ENVIRONMENT_NAMES.get(key, key.replace("_", " "))
        before, after = (_FULL_COMMIT.sub(r"\1", text) for text in texts)
        found.append(Difference(name, before, after, is_setting=False))
    return found


def _of_settings(
    keys: Sequence[str], baseline: pd.DataFrame, current: pd.DataFrame
) -> Iterator[Difference]:
    sides = [
        as_asked(runs).assign(seed=runs["seed"] - runs["repeat"]) for runs in (baseline, current)
    ]
    both = suite_order.concatenated(sides)
    changed = [
        key
        for key in keys
        if key in (*POINT, "seed", "run_length")
        and key != "suite"
        and set(sides[0][key]) != set(sides[1][key])
    ]
    for key in without_implied(both, changed):
        texts = setting_names.value_texts(key, both[key].unique().tolist(), both)
        order = suite_order.sort_key(both, key)
        before, after = (
            [texts[value] for value in sorted(set(runs[key]), key=order)] for runs in sides
        )
        unit = _shared_unit([*before, *after]) if setting_names.unit_label(key) else ""
        name = setting_names.setting_noun(key, both["service"])
        yield Difference(name, _listed(before, unit), _listed(after, unit) + unit, is_setting=True)


def _shared_unit(texts: Sequence[str]) -> str:
    """Return the unit that ends all texts, with its space, or ""."""
    unit, *others = {text.partition(" ")[2] for text in texts}
    return f" {unit}" if unit and not others else ""


def _listed(texts: Sequence[str], unit: str) -> str:
    if len(texts) > _VALUES_MAX:
        texts = [*texts[: _VALUES_MAX - 2], "\N{HORIZONTAL ELLIPSIS}", texts[-1]]
    return ", ".join(text.removesuffix(unit) for text in texts)
