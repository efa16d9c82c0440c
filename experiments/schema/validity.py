"""Whether a run counts: it has finished, and was safe."""

import pandas as pd

from actors.protocols.verdict.history_verdict import NO_KEYS
from experiments.schema.rows import Run, is_external

OK = "ok"

OTHER_HARDWARE = "other hardware: "
"""Begins the outcome that readers see for a run on other hardware. Its stored row is unchanged."""


def is_valid(runs: pd.DataFrame) -> pd.Series[bool]:
    """Return whether each run finished and was safe, so that its numbers count."""
    return (runs["outcome"] == "ok") & (runs["safety"] == "ok")


def is_on_other_hardware(runs: pd.DataFrame) -> pd.Series[bool]:
    """Return whether each run is invalid only because of its hardware."""
    return runs["outcome"].str.startswith(OTHER_HARDWARE)


def has_failed(runs: pd.DataFrame) -> pd.Series[bool]:
    """Return whether each run gave no usable measurement, so that resuming would repeat it."""
    return (runs["outcome"] != OK) & ~is_on_other_hardware(runs)


def is_unsafe(runs: pd.DataFrame) -> pd.Series[bool]:
    """Return whether each run finished, but violated safety."""
    return (runs["outcome"] == OK) & (runs["safety"] != OK)


def is_valid_run(run: Run | None) -> bool:
    """Return whether a run finished and was safe, by its row."""
    return run is not None and run["outcome"] == OK and run["safety"] == OK


def is_unsafe_run(run: Run) -> bool:
    """Return whether a run finished, but violated safety."""
    return run["outcome"] == OK and run["safety"] != OK


def is_undecided(run: Run) -> bool:
    """Return whether the linearizability check of a valid run was inconclusive.

    For a protocol and a service without keys, it is enough that the replicas agree.
    """
    if is_external(run):
        return bool(run.get("undecided")) or not run["linearizability_checked"] > 0
    return run.get("undecided", "") not in ("", NO_KEYS)
