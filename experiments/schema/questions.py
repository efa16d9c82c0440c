"""The question that a run answers, apart from the settings that Paxoscope chose for it.

A user asks about a *point*, such as S-Paxos on five hosts. Paxoscope turns that into *questions*:
what is its peak, and what is its latency at 200 requests/s? To answer one, it chooses clients,
windows, timeouts and a length. These choices are part of the answer, not of the question.

What Paxoscope chooses for a whole suite, such as the hosts' CPU quota, defines the hosts and the
workload of all its points. It belongs to the question.
"""

from collections.abc import Iterable
from functools import lru_cache
from typing import NamedTuple

from msgspec.structs import replace

from experiments.schema.peak_roles import AT, BELOW, RATE, TRIAL
from experiments.schema.points import VARYING_IN_REPEATS
from experiments.suite.expansion import RunSpec, short_digest
from experiments.suite.fitted import unfitted
from experiments.suite.run_config import SEEDS, RunConfig, identity

LOAD_SETTINGS = {BELOW: "clients", RATE: "arrival_rate_rps"}
"""The setting that tells a point's questions apart, for the roles that have several."""

_DEFAULTS = RunConfig()


class Question(NamedTuple):
    """What the repeats of a run are to measure."""

    point_id: str
    """A digest of the user's settings, with the seed of the first repeat."""
    role: str
    """The `peak_role`, which is empty for a run without a search."""
    load: float
    """The clients of a lower load, or the request rate of `load = "auto"`; otherwise 0."""

    @staticmethod
    def of(point: RunConfig) -> Question:
        """Return the question that the repeats of a point answer."""
        load_key = LOAD_SETTINGS.get(point.peak_role)
        load = getattr(point, load_key) if load_key else 0
        return Question(_point_id(point), point.peak_role, load)

    @staticmethod
    def of_run(run: RunSpec) -> Question:
        """Return the question that a run answers."""
        return Question.of(replace(run.config, seed=(run.config.seed - run.repeat) % SEEDS))

    @property
    def id(self) -> str:
        """The value of the column `question_id`, such as "1f0c5e9a77b2-rate-200"."""
        load = f"{self.load:.15g}" if self.load else ""
        return "-".join(filter(None, [self.point_id, self.role, load]))


def peak_question_id(trial_question_id: str) -> str:
    """Return the id of the question for whose answer some trials search."""
    return trial_question_id.removesuffix(TRIAL) + AT


def settings_id(config: RunConfig) -> str:
    """Return a digest of the settings that the repeats of a run share, the chosen ones included."""
    return _cached_digest(reset_settings(unfitted(config, ["dilation"]), VARYING_IN_REPEATS))


def reset_settings(config: RunConfig, keys: Iterable[str]) -> RunConfig:
    """Return `config` with the default of some settings, so that they no longer tell runs apart."""
    return replace(config, **{key: getattr(_DEFAULTS, key) for key in keys})


@lru_cache(maxsize=4096)  # A plan asks about the same points in each round.
def _point_id(point: RunConfig) -> str:
    chosen = [*point.tuned.split(), *point.planned.split(), "peak_role", "run_length"]
    if load_key := LOAD_SETTINGS.get(point.peak_role):
        chosen.append(load_key)
    if point.tuned:  # Pilots choose some of its settings for some roles, and the search for others.
        chosen.append("planned")
    return _cached_digest(reset_settings(unfitted(point), chosen))


@lru_cache(maxsize=4096)
def _cached_digest(config: RunConfig) -> str:
    # Equal numbers must have equal digests, and a search may give a float setting an int.
    settings = identity(config)
    return short_digest([_as_float(value) for value in settings.values()])


def _as_float(value: object) -> object:
    return float(value) if isinstance(value, int) and value == float(value) else value
