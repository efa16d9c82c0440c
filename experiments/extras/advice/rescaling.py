"""Estimates how a design would do if some settings of its hosts or requests were different.

A simulated peak changes by the same factor as the computed one. A simulated latency has two parts:
round trips and syncs, which are computed anew, and the rest, which is scaled.
"""

from functools import lru_cache

from msgspec.structs import replace

from experiments.extras.advice.computing import tuned_config
from experiments.extras.advice.design import Design, UnderLoad
from experiments.extras.advice.model_error import peak_speedup_min
from experiments.extras.advice.question import Question, Settings
from experiments.extras.advice.spending import cpu_share
from experiments.model.capacity import capacity
from experiments.runner.planning import margins
from experiments.runner.planning.path import least_local_latency_s
from experiments.suite.run_config import RunConfig

_cached_capacity = lru_cache(maxsize=256)(capacity)
"""Every change is compared with the same unchanged settings."""


def with_changes(question: Question, design: Design, changes: Settings) -> Design:
    """Return what would be known of a design with some changed settings."""
    # A design with fewer replicas keeps their number.
    changes = {key: value for key, value in changes.items() if key not in design.settings}
    before = _quick_to_compute(tuned_config(question, design))
    after = _quick_to_compute(tuned_config(question, design, changes))
    peak = _cached_capacity(after)
    factor = peak.throughput_rps / _cached_capacity(before).throughput_rps
    return replace(
        design,
        computed_rps=factor * design.computed_rps,
        computed_limit=peak.bottleneck.name,
        simulated_rps=factor * design.simulated_rps,
        simulated_limit=design.simulated_limit if factor == 1 else peak.bottleneck.name,
        cpu_share=cpu_share(after, peak.throughput_rps),
        under_load=[
            _changed_state(question, design, state, changes) for state in design.under_load
        ],
    )


def _changed_state(
    question: Question, design: Design, state: UnderLoad, changes: Settings
) -> UnderLoad:
    before = _quick_to_compute(tuned_config(question, design, state.settings))
    after = _quick_to_compute(tuned_config(question, design, state.settings | changes))
    speedup = _cached_capacity(after).throughput_rps / _cached_capacity(before).throughput_rps
    least_ms = state.least_ms + 1e3 * (least_local_latency_s(after) - least_local_latency_s(before))

    def scaled_ms(latency_ms: float, utilization: float) -> float:
        """Return a latency that was simulated at a utilization; 0 if it is no longer known."""
        if not latency_ms or max(utilization, utilization / speedup) >= 1:
            return 0.0
        factor = _queue_factor(question, before, after, utilization, speedup)
        return least_ms + factor * max(0.0, latency_ms - state.least_ms)

    utilization = (question.load_rps or 0) / design.sustained_rps_in(state)
    return replace(
        state,
        computed_rps=speedup * state.computed_rps,
        least_ms=least_ms,
        low_load_ms=scaled_ms(state.low_load_ms, 0.0),
        p99_ms=scaled_ms(state.p99_ms, utilization),
        # The simulation refuted the computed peak, so only a clear speedup may end the overload.
        is_overloaded=state.is_overloaded and speedup < peak_speedup_min(design, design),
    )


def _quick_to_compute(config: RunConfig) -> RunConfig:
    """Return settings whose capacity scales the same with the hosts, but is faster to compute.

    That computation encodes every batch of a dissemination window.
    """
    window = min(config.dissemination_window, margins.OPEN_BATCHES_ASSUMED)
    return replace(config, dissemination_window=window)


def _queue_factor(
    question: Question, before: RunConfig, after: RunConfig, utilization: float, speedup: float
) -> float:
    """Return the factor by which the queueing time changes if the peak grows by `speedup`.

    As in an M/M/1 queue, that time is `service time / (1 - utilization)`.
    """
    for_idle_share = (1 - utilization) / (1 - utilization / speedup)
    if question.is_wide_area:  # Requests wait for batches, which leave at fixed intervals.
        return for_idle_share
    if before.disk_sync_ms:  # Requests wait for syncs, which no other hardware shortens.
        return max(1.0, for_idle_share) * after.disk_sync_ms / before.disk_sync_ms
    return for_idle_share / speedup
