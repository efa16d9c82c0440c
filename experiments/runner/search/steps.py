"""The steps of a search: changes of a trial's settings that may remove its bottleneck.

An event loop that batches is busy at almost any load, so the step from a busy real CPU raises the
clients and the batch size together.
"""

import math
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import assert_never

from experiments.metrics.bottlenecks.detection import REAL_SATURATED_SHARE
from experiments.model.capacity import LARGE_BATCH_BYTES
from experiments.runner.planning.sizing import Sizing, round_up
from experiments.schema.bottleneck import LINKS, Cause, cause_of
from experiments.schema.rows import Run
from experiments.suite.fitted import fit
from experiments.suite.run_config import RunConfig

_UTILIZATION_AIM = 1.25
"""A step aims at this utilization of the busiest resource: beyond 1, so that it saturates."""

_REAL_STEP_FACTOR_MIN = 4.0
"""A real CPU gains slowly from larger batches, and each trial takes real time."""

_REAL_LATENCY_S_MAX = 0.5
"""Busy real hosts get clients for at most this latency, at which batches are amply large."""

_REAL_GROWTH_MIN = 1.5
"""With a smaller step, noise would decide between two trials."""

_STEP_FACTOR_MIN = 2.0
_STEP_FACTOR_MAX = 16.0
_STEP_FACTOR_IF_IDLE = 4.0
"""The factor of a step if the trial shows no utilization to compute it from."""

_OF_BUSY_LOOPS = (Cause.CPU, Cause.MACHINE, Cause.CLIENT_ACTOR, Cause.LAGGING_FOLLOWER)
"""The causes that real event loops show far below their peak, because they make smaller batches."""

Step = Callable[[RunConfig, float], Iterator[RunConfig]]
"""Yields ways to change some settings, given the factor by which the throughput may grow."""


class Steps:
    """The steps that change only the free settings of a `Sizing`."""

    def __init__(self, sizing: Sizing) -> None:
        self._sizing = sizing
        self._batch_settings = sizing.batch_settings

    def is_at_busy_loop(self, row: Run) -> bool:
        """Return whether a trial's bottleneck is a real event loop, which may have more room."""
        return self._sizing.has_real_event_loops and cause_of(row) in _OF_BUSY_LOOPS

    def after(self, config: RunConfig, row: Run) -> Iterator[RunConfig]:
        """Yield settings that may remove the bottleneck of a trial, the most likely first."""
        utilization = row["busiest_share"]
        headroom = _UTILIZATION_AIM / utilization if utilization > 0 else _STEP_FACTOR_IF_IDLE
        needs_large_step = self._sizing.has_real_event_loops and cause_of(row) not in LINKS
        factor_min = _REAL_STEP_FACTOR_MIN if needs_large_step else _STEP_FACTOR_MIN
        factor = min(max(headroom, factor_min), _STEP_FACTOR_MAX)
        # If nothing was answered, the latency is longer than the run (`load_s`). Assume that it is
        # four times as long. By Little's law, the throughput is then clients / latency.
        expected_rps = row["throughput_rps"] or config.clients / (4 * config.load_s)
        config = fit(config, {"dilation": row["dilation"]})
        steps = self._steps_for_bottleneck(row)
        if self.is_at_busy_loop(row):
            steps = (partial(self._more_of_everything, row), self._other_options)
        for step in steps:
            for changed in step(config, factor):
                yield self._sizing.fit_to_load(changed, expected_rps)

    def _steps_for_bottleneck(self, row: Run) -> Sequence[Step]:
        """Return the steps that may remove the bottleneck of a run, the most likely first."""
        more_clients = self._more_clients
        larger_batches = self._larger_batches
        other_options = self._other_options
        longer_delay = self._longer_delay
        steps: Sequence[Step]
        match cause := cause_of(row):
            case Cause.UPLINK | Cause.DOWNLINK | Cause.CPU | Cause.EXECUTION | Cause.DISK:
                # If small batches waste some of the saturated resource, fill them first.
                fill_batches = [longer_delay] if row["batch_loss_share"] > 0 else []
                steps = (*fill_batches, more_clients, other_options)
            case Cause.WINDOW if self._batch_settings.window != "window":
                # The protocol has one window for dissemination, and another for ordering.
                steps = (self._wider_leader_window, more_clients)
            case Cause.WINDOW | Cause.DISSEMINATION_WINDOW:
                steps = (self._wider_window, larger_batches, other_options, self._smaller_batches)
            case Cause.CLIENTS | Cause.UNDETERMINED:
                steps = (more_clients, self._wider_window)
            case Cause.BATCH_DELAY | Cause.DISSEMINATION_BATCH_DELAY:
                steps = (longer_delay, more_clients, self._narrower_window, other_options)
            case Cause.BATCH_SIZE:
                steps = (more_clients, larger_batches, self._narrower_window, other_options)
            case Cause.CLIENT_ACTOR:
                steps = (self._more_client_actors, more_clients)
            case Cause.MACHINE | Cause.CLIENT_LINK:
                steps = (more_clients, other_options)
            case Cause.LAGGING_FOLLOWER:
                # A protocol that is not set to wait for the follower has the peak of its quorum.
                steps = (self._fewer_clients if self._sizing.is_system else more_clients,)
            case Cause.UNKNOWN:
                steps = (self._same_settings,)
            case Cause.BACKPRESSURE | Cause.OFFERED_RATE:  # The user has set these.
                steps = ()
            case _:
                assert_never(cause)
        return steps

    def _same_settings(self, config: RunConfig, _: float) -> Iterator[RunConfig]:
        """Change nothing after a run without replies: `fit_to_load` makes the next one longer."""
        yield config

    def _more_clients(self, config: RunConfig, factor: float) -> Iterator[RunConfig]:
        yield self._sizing.change(config, {"clients": round_up(config.clients * factor)})

    def _more_of_everything(
        self, row: Run, config: RunConfig, factor: float
    ) -> Iterator[RunConfig]:
        """Raise the clients and the batch size together, and relieve a busy client actor."""
        if row["cpu_cores_busiest_client_actor"] >= REAL_SATURATED_SHARE:
            config = next(self._more_client_actors(config, factor))
        factor = min(factor, _REAL_LATENCY_S_MAX * row["throughput_rps"] / config.clients)
        if factor < _REAL_GROWTH_MIN:
            yield config
            return
        if self._sizing.has_batches:
            size_bytes = getattr(config, self._batch_settings.size)
            larger_bytes = min(2 ** round(math.log2(factor * size_bytes)), LARGE_BATCH_BYTES)
            config = self._sizing.change(config, {self._batch_settings.size: larger_bytes})
        yield from self._more_clients(config, factor)

    def _fewer_clients(self, config: RunConfig, _: float) -> Iterator[RunConfig]:
        yield self._sizing.change(config, {"clients": round_up(config.clients / 2)})

    def _more_client_actors(self, config: RunConfig, _: float) -> Iterator[RunConfig]:
        yield self._sizing.change(config, {"client_actors": 2 * config.client_actors})

    def _wider_window(self, config: RunConfig, factor: float) -> Iterator[RunConfig]:
        window = getattr(config, self._batch_settings.window)
        if config.clients > window:  # Otherwise it is never full.
            yield from self._more_in_flight(config, self._batch_settings.window, factor)

    def _wider_leader_window(self, config: RunConfig, factor: float) -> Iterator[RunConfig]:
        """Let the leader order the ids of more batches at once."""
        yield self._sizing.change(config, {"window": math.ceil(4 * config.window * factor)})

    def _narrower_window(self, config: RunConfig, _: float) -> Iterator[RunConfig]:
        """Make requests wait for each other, so that batches fill."""
        window = getattr(config, self._batch_settings.window)
        yield self._sizing.change(config, {self._batch_settings.window: window // 4})

    def _longer_delay(self, config: RunConfig, _: float) -> Iterator[RunConfig]:
        return self._sizing.longer_delay(config)

    def _other_options(self, config: RunConfig, _: float) -> Iterator[RunConfig]:
        return self._sizing.best_options(config)

    def _larger_batches(self, config: RunConfig, factor: float) -> Iterator[RunConfig]:
        if self._sizing.has_batches:
            yield from self._more_in_flight(config, self._batch_settings.size, factor)

    def _smaller_batches(self, config: RunConfig, _: float) -> Iterator[RunConfig]:
        """Keep the same bytes in flight in more batches, which a slow link passes more evenly."""
        size, window = self._batch_settings.size, self._batch_settings.window
        if self._sizing.has_batches and size in self._sizing.free:
            changes = {size: getattr(config, size) // 4, window: 4 * getattr(config, window)}
            yield self._sizing.change(config, changes)

    def _more_in_flight(self, config: RunConfig, key: str, factor: float) -> Iterator[RunConfig]:
        """Raise a setting, and add the clients that fill the new space."""
        changed = self._sizing.change(config, {key: math.ceil(getattr(config, key) * factor)})
        growth = getattr(changed, key) / getattr(config, key)
        if growth > 1:
            yield from self._more_clients(changed, growth)
