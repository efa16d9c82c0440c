"""Names the change between a baseline and a sweep, as the subject of their answer line."""

from collections.abc import Sequence

from actors.notation.formatting import listed
from experiments.analysis import regressions
from experiments.analysis.sweep import Sweep
from experiments.analysis.variation import LOADS, is_quantity
from experiments.schema.peak_roles import as_asked
from experiments.schema.points import CHOSEN, FOLDER
from experiments.text import setting_names
from experiments.text.differences import Difference, differences, shared_unit

_NAMED_MAX = 2
"""More changed settings are only counted."""

_ENVIRONMENT = {"code": "the code", "versions": "the software versions", "machine": "the machine"}


def change_phrase(sweep: Sweep) -> str:
    """Return a phrase such as "going from 1 to 8 cores", or "" unless the sweep has a baseline.

    It names everything that differs between matching points, so that no single difference is
    credited with the effect of several.
    """
    runs, baseline = sweep.runs, sweep.context.baseline.name
    if not baseline:
        return ""
    sides = (
        sweep.narrowed(runs[runs[FOLDER] == baseline]),
        sweep.narrowed(runs[runs[FOLDER] != baseline]),
    )
    found = differences(*sides)
    # New values on an axis only add points, except that a row summarizes all its loads.
    # A search is named by the settings that it has taken over.
    unsaid = {*regressions.varying_settings(*sides), "tuned"} - {*LOADS}
    settings = [each for each in found if each.is_setting and each.key not in unsaid]
    others = list(dict.fromkeys(_ENVIRONMENT[each.kind] for each in found if not each.is_setting))
    steps = [_step(each.key, sweep, sides) for each in settings]
    clauses = []
    if 0 < len(steps) <= _NAMED_MAX and all(steps):
        clauses.append(f"going {listed(steps)}")
    else:
        others = [*_nouns(settings), *others]
    if others:
        clauses.append(f"changing {listed(others)}")
    if not clauses and sweep.context.differing_limits_ms:
        return "changing the p99 limit"
    return listed(clauses) or "rerunning the sweep"


def _nouns(settings: Sequence[Difference]) -> list[str]:
    if len(settings) > _NAMED_MAX:
        return [f"{len(settings)} settings"]
    return [f"the {each.name}" for each in settings]


def _step(key: str, sweep: Sweep, sides: Sequence[Sweep]) -> str:
    """Return a step such as "from 1 to 8 cores", or "" unless each side has one given value."""
    (before, *more), (after, *further) = (set(as_asked(each.all_runs)[key]) for each in sides)
    if more or further or (key in LOADS and CHOSEN in (before, after)):
        return ""
    values = before, after
    phrases = setting_names.setting_phrases_among(key, values, sweep.runs, sweep.context.baseline)
    start, end = phrases[before], phrases[after]
    if all(is_quantity(key, value) for value in values):  # The setting is named only once.
        texts = setting_names.value_texts_among(key, values, sweep.runs, sweep.context.baseline)
        if end.startswith(texts[after]):
            start = texts[before].removesuffix(shared_unit(key, [*texts.values()]))
        else:
            end = texts[after]
    return setting_names.step_phrase(start, end)
