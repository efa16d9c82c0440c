"""Inspects the playground: the logs in a play, and what fits on the screen."""

from collections.abc import Mapping
from pathlib import Path
from typing import Any

OUT_OF_SIGHT = (Path(__file__).parents[2] / "dashboards/playground/out_of_sight.js").read_text()

PICTURE_SHARE = 0.35
"""The picture's minimum share of the window height."""

Play = Mapping[str, Any]


def terms(a_play: Play, at_ms: float) -> list[list[int]]:
    """Return the terms of the entries of each host, from index 1 on, also of crashed hosts."""
    logs: list[dict[int, int]] = [{} for _ in range(a_play["hosts"])]
    for at, host, state in a_play["states"]:
        if at <= at_ms and state:
            kept = {index: term for index, term in logs[host].items() if index < state[2]}
            logs[host] = kept | {each[0]: each[1] for each in (*state.learned, *state.accepted)}
    return [[log[index] for index in sorted(log) if index > 0] for log in logs]
