"""The question that a run answers, apart from the settings that Paxoscope chose for it.

A user asks about a *point*, such as S-Paxos on five hosts. Paxoscope turns that into *questions*:
what is its peak, and what is its latency at 200 requests/s? To answer one, it chooses clients,
windows, timeouts and a length. These choices are part of the answer, not of the question.
"""

from collections.abc import Iterable
from typing import NamedTuple, Self

from msgspec.structs import replace

from experiments.schema.peak_roles import BELOW, RATE, normalize_tuned
from experiments.schema.points import VARYING_IN_REPEATS
from experiments.schema.rows import Run
from experiments.suite.fitted import unfitted
from experiments.suite.run_config import RunConfig, config_of

LOAD_SETTINGS = {BELOW: "clients", RATE: "arrival_rate_rps"}
"""The setting that tells a point's questions apart, for the roles that have several."""

_DEFAULTS = RunConfig()


class Question(NamedTuple):
    """What the repeats of a run are to measure."""

    point: RunConfig
    """The user's settings. Those that Paxoscope chooses, and the load, have their defaults."""
    role: str
    """The `peak_role`, which is empty for a run without a search."""
    load: float
    """The clients of a lower load, or the request rate of `load = "auto"`; otherwise 0."""

    @classmethod
    def of(cls, config: RunConfig) -> Self:
        """Return the question that a run with these settings answers."""
        tuned, load_key = config.tuned.split(), LOAD_SETTINGS.get(config.peak_role)
        chosen = [*tuned, *config.planned.split(), *filter(None, [load_key]), "peak_role"]
        point = reset_settings(unfitted(config), [*chosen, *VARYING_IN_REPEATS])
        if tuned:  # Pilots choose some of these settings for some roles, and the search for others.
            point = replace(point, tuned=normalize_tuned(tuned), planned="")
        if config.own_files:  # A trace counts by its digest, wherever it is.
            point = replace(point, kv_trace="")
        return cls(point, config.peak_role, getattr(config, load_key) if load_key else 0)

    @classmethod
    def of_row(cls, row: Run) -> Self:
        """Return the question that a stored run answers."""
        return cls.of(stored_config(row))


def attempt_of(config: RunConfig) -> RunConfig:
    """Return the settings that the repeats of one *attempt* at a question share."""
    return reset_settings(config, [*VARYING_IN_REPEATS, "planned"])


def stored_config(row: Run) -> RunConfig:
    """Return a run's settings. A table's `own_files` is a label, so the digests replace it."""
    return replace(config_of(row), own_files=row["own_digests"])


def reset_settings(config: RunConfig, keys: Iterable[str]) -> RunConfig:
    """Return `config` with the default of some settings, so that they no longer tell runs apart."""
    return replace(config, **{key: getattr(_DEFAULTS, key) for key in keys})
