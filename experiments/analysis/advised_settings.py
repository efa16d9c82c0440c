"""Leaves out of the advice of a warning the settings that are in force already.

Advice names a setting as `--set NAME=VALUE`, in a sentence of its own. A number is a minimum.
"""

import re
from collections.abc import Sequence

from experiments.analysis.wording import Facts
from experiments.suite.run_config import RunConfig


def advised(advice: str) -> list[tuple[str, str]]:
    """Return the settings of a run that advice names, each with its value."""
    found = re.findall(r"--set (\w+)=([\w-]+)", advice)
    return [(name, value) for name, value in found if name in RunConfig.__struct_fields__]


def without_those_in_force(advice: str, runs: Sequence[Facts]) -> str:
    """Return advice without the sentences that name a setting which all these runs have."""
    kept = []
    for sentence in re.split(r"(?<=\.) ", advice):
        is_needless = any(_is_in_force(name, value, runs) for name, value in advised(sentence))
        if not is_needless:
            kept.append(sentence)
    return " ".join(kept)


def _is_in_force(name: str, value: str, runs: Sequence[Facts]) -> bool:
    if not runs or any(name not in run for run in runs):
        return False
    if value.isdigit():
        return all(run[name] >= int(value) for run in runs)
    return all(run[name] == value for run in runs)
