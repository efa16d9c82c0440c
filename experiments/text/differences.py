"""Names what differs between two sweeps, as in "one-way delay: 0.1 → 5 ms"."""

import re
from collections.abc import Iterator, Sequence
from typing import NamedTuple

import pandas as pd

from actors.notation.formatting import counted, joined
from experiments.analysis import regressions
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import Baseline
from experiments.analysis.sweep_pair import SweepPair
from experiments.analysis.variation import only_follows, without_implied
from experiments.schema.peak_roles import RATE, as_asked
from experiments.schema.points import POINT
from experiments.schema.rows import runs_in
from experiments.schema.suite_order import SuiteOrder
from experiments.suite.derived import FOLLOWERS
from experiments.suite.run_config import config_of
from experiments.suite.scope import applies
from experiments.text import setting_names

NO_DIFFERENCE = "Settings, code, versions and machine are the same."

_VALUES_MAX = 6

_SETTING = "configuration"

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

    kind: str
    key: str
    """Both are as in `regressions.changes`."""
    name: str
    before: str
    after: str

    @property
    def is_setting(self) -> bool:
        """Whether a setting has changed, rather than the code, a version or the machine."""
        return self.kind == _SETTING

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
    baseline, current = pair.baseline.sweep, pair.current.sweep
    found = differences(baseline.counted, current.counted)
    unknown_code = unknown_code_remark(baseline.runs, current.runs)
    matched, total = pair.point_counts
    if pair.obstacle:
        remark = pair.obstacle
    elif matched < total:
        remark = f"The sweeps share {matched:,} of {counted(total, 'point')}."
    elif not found:
        remark = "" if unknown_code else NO_DIFFERENCE
    else:
        remark = "" if found[0].is_setting else "The settings are the same."
    return PairText(found, joined(remark, unknown_code))


def unknown_code_remark(baseline: pd.DataFrame, current: pd.DataFrame) -> str:
    """Return a remark if equal commits may stand for different code, or else ""."""
    commits = {*baseline["commit"]} & {*current["commit"]}
    is_unknown = any(str(commit).endswith("-dirty") for commit in commits)
    return "Both sweeps ran uncommitted code, which may differ." if is_unknown else ""


def differences(baseline: Sweep, current: Sweep) -> list[Difference]:
    """Describe the `regressions.changes` between two sweeps, and any changed axes.

    A change that reads the same on both sides is left out. Two searches that have tuned different
    settings are an example: those settings are listed.
    """
    changes = regressions.changes(baseline, current)
    is_setting = changes["kind"] == _SETTING
    keys = [*changes.loc[is_setting, "what"], *regressions.varying_settings(baseline, current)]
    found = list(_of_settings(list(dict.fromkeys(keys)), baseline, current))
    if regressions.P99_LIMIT in keys:
        found.append(_of_limits(baseline, current))
    for kind, key, *texts in changes[~is_setting].itertuples(index=False):
        name = _ENVIRONMENT_NAMES.get(key, key.replace("_", " "))
        before, after = (_FULL_COMMIT.sub(r"\1", text) for text in texts)
        found.append(Difference(kind, key, name, before, after))
    return [each for each in found if each.before != each.after]


def shared_unit(key: str, texts: Sequence[str]) -> str:
    """Return the unit that ends all texts of a setting's values, with its space, or ""."""
    unit, *others = {text.partition(" ")[2] for text in texts}
    return f" {unit}" if unit and not others and setting_names.unit_label(key) else ""


def _of_settings(keys: Sequence[str], baseline: Sweep, current: Sweep) -> Iterator[Difference]:
    sides = [
        as_asked(runs).assign(seed=runs["seed"] - runs["repeat"])
        for runs in (baseline.all_runs, current.all_runs)
    ]
    both = pd.concat(sides)
    order = SuiteOrder.joined(side.context.suite.order for side in (baseline, current))
    if not (_has_given_rates(baseline) or _has_given_rates(current)):
        keys = [key for key in keys if key != "arrival_rate_rps"]
    changed = [
        key
        for key in keys
        if key in (*POINT, "seed", "run_length")
        and key != "suite"
        and set(sides[0][key]) != set(sides[1][key])
        and not _has_only_followed(key, both)
    ]
    for key in without_implied(both, changed):
        texts = setting_names.value_texts_among(key, both[key].unique().tolist(), both, Baseline())
        before, after = (
            list(
                dict.fromkeys(
                    texts[value] for value in sorted(set(runs[key]), key=order.sort_key(key))
                )
            )
            for runs in sides
        )
        unit = shared_unit(key, [*before, *after]) if before != after else ""
        name = setting_names.setting_noun(key, both["service"], both)
        yield Difference(_SETTING, key, name, _listed(before, unit), _listed(after, unit) + unit)


def _of_limits(baseline: Sweep, current: Sweep) -> Difference:
    limits_ms = [side.context.suite.searched_limit_ms for side in (baseline, current)]
    before, after = (f"{each:,g} ms" if each else "none" for each in limits_ms)
    if all(limits_ms):
        before = before.removesuffix(" ms")
    return Difference(_SETTING, regressions.P99_LIMIT, "p99 limit", before, after)


def _has_given_rates(sweep: Sweep) -> bool:
    """Return whether the user has chosen a request rate, rather than `load = "auto"`."""
    runs = sweep.all_runs
    is_given = (runs["peak_role"] != RATE) | sweep.context.suite.gives_rates
    return bool(runs.loc[is_given, "arrival_rate_rps"].any())


def _has_only_followed(key: str, runs: pd.DataFrame) -> bool:
    """Return whether a setting differs only because another does, among the runs that read it."""
    if key in FOLLOWERS.values():  # Only protocols with dissemination read them.
        runs = runs.loc[[applies(key, config_of(run)) for run in runs_in(runs)]]
    return only_follows(runs, key)


def _listed(texts: Sequence[str], unit: str) -> str:
    if len(texts) > _VALUES_MAX:
        texts = [*texts[: _VALUES_MAX - 2], "\N{HORIZONTAL ELLIPSIS}", texts[-1]]
    return ", ".join(text.removesuffix(unit) for text in texts)
