"""Expands a suite into runs, and gives each run its id and its description.

The id of a run is a hash of all that defines it. Further attempts at it add a suffix.
"""

import hashlib
from typing import NamedTuple

import msgspec
from msgspec.structs import replace

from actors.notation.formatting import format_value
from actors.protocols.traits import Trait
from experiments.suite.definition import Suite
from experiments.suite.run_config import SEEDS, RunConfig, identity, settings_with

DEFAULT_POINT_KEYS = ("protocol", "replicas", "clients")
"""The settings that describe a run if its suite sweeps none."""

SHOWN_CHOICES = settings_with(Trait.SHOWN)
"""The settings that a search for the peak chooses, and that descriptions show beside `clients`."""


class WalkStart(NamedTuple):
    """What the measured part of a curve says about the windows of a further rate."""

    peak: RunConfig
    below: RunConfig | None
    """The run at the nearest measured rate below, with its final windows."""
    below_latency_ms: float
    """Its ranked percentile, or 0."""
    ranks_by_p99: bool
    """Whether the suite asks about the tail of the latency, rather than its median."""
    is_light: bool
    """Whether the load is so light that any wide windows will do."""


class RunSpec(NamedTuple):
    """One run of a suite: a point of the sweep, and the number of its repeat, from 0."""

    run_id: str
    """Depends on the suite's name, the configuration, the user's files and the repeat."""
    config: RunConfig
    """The settings, with the seed of this run."""
    repeat: int
    has_final_windows: bool = False
    """Whether its planned windows are already chosen, so that it needs no pilots."""
    walk: WalkStart | None = None
    """Set for a rate of `load = "auto"`, whose windows follow from its curve."""

    def with_windows_of(self, earlier: RunConfig) -> RunSpec:
        """Return this run with its planned windows taken from an earlier one."""
        windows = {key: getattr(earlier, key) for key in self.config.planned.split()}
        return self._replace(config=replace(self.config, **windows), has_final_windows=True)


def expand(suite: Suite) -> list[RunSpec]:
    """Return every run of `suite`: the first repeat of all points, then the second, and so on.

    Each round is shuffled by the seed of the suite, so that a drifting machine favours no point.
    """
    runs = {run.run_id: run for point in suite.points() for run in repeats(suite, point)}
    seed = suite.base.get("seed", RunConfig().seed)
    return sorted(runs.values(), key=lambda run: (run.repeat, short_digest([seed, run.run_id])))


def repeats(suite: Suite, point: RunConfig) -> list[RunSpec]:
    """Return the runs of one point of `suite`.

    Repeat i of every point has the point's seed + i, so all protocols get the same randomness.
    """
    return [run_of(suite, point, repeat) for repeat in range(suite.runs_per_point)]


def run_of(suite: Suite, point: RunConfig, repeat: int = 0) -> RunSpec:
    """Return one repeat of a point of `suite`."""
    config = replace(point, seed=(point.seed + repeat) % SEEDS)
    return RunSpec(short_digest([suite.name, identity(config), repeat]), config, repeat)


def short_digest(identity: list[object]) -> str:
    """Return 12 hexadecimal digits that stay the same between processes."""
    text = msgspec.json.encode(identity, order="sorted")
    return hashlib.blake2b(text, digest_size=6).hexdigest()


def describe_run(suite: Suite, run: RunSpec) -> str:
    """Return the settings that distinguish a run from the others of its suite."""
    if run.config.peak_role == "trial":
        return describe_point(suite, run.config, with_choices=True)
    point = describe_point(suite, run.config)
    if suite.runs_per_point <= 1:
        return point
    if suite.precision:  # The number of repeats is not known in advance.
        return f"{point} repeat {run.repeat + 1}"
    return f"{point} repeat {run.repeat + 1} of {suite.repeats_min}"


def describe_point(suite: Suite, point: RunConfig, *, with_choices: bool = False) -> str:
    """Return the settings that distinguish a point from the others of its suite.

    `with_choices` adds the `SHOWN_CHOICES` that a peak search has changed.
    """
    keys = list(suite.varying_settings or DEFAULT_POINT_KEYS)
    if point.tuned:  # It lists the settings that a search for the peak throughput may choose.
        load = "arrival_rate_rps" if point.peak_role == "rate" else "clients"
        keys = [*(key for key in keys if key != "clients" or key == load), load]
    if with_choices:
        shown = [key for key in point.tuned.split() if key in SHOWN_CHOICES]
        keys += [key for key in shown if getattr(point, key) != getattr(RunConfig(), key)]
    return " ".join(f"{key}={format_value(getattr(point, key))}" for key in dict.fromkeys(keys))
