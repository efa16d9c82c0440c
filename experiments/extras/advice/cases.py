"""Derives the settings of the simulations of one design, each as a case of the suite.

The peak case leaves the windows and batches to a search. All other cases keep that tuning, and have
open-loop clients: one with a low load, two in which a host falls silent, and the cases with the
needed load. The planner sizes each of them.
"""

from typing import NamedTuple

from msgspec.structs import replace

from actors.notation.formatting import round_significant
from actors.protocols.registry import PROTOCOLS
from actors.runtime.metrics import end_of_bin_s
from experiments.extras.advice.candidates import ONE_LEADER
from experiments.extras.advice.computing import tuned_config
from experiments.extras.advice.design import Design, UnderLoad
from experiments.extras.advice.first_trial import first_trial, searched_case, unless_given
from experiments.extras.advice.question import Question, Settings
from experiments.model.capacity import capacity
from experiments.runner.planning import open_loop
from experiments.runner.planning.load import spare_clients
from experiments.runner.planning.simulation_cost import cpu_s
from experiments.runner.planning.sizing import short_times_s
from experiments.runner.search.peak_settings import TUNED
from experiments.suite.run_config import RunConfig, in_range

FULL_TRIAL_CPU_S = 1.5
"""A search trial that costs more than this is shortened."""

FULL_BASELINE_TRIAL_CPU_S = 4.0
"""A trial of the baseline may cost more, since all speedups depend on its peak."""

LOW_LOAD_RPS = 200.0

LOW_LOAD_SHARE = 0.1
"""On slow hosts, the low load is this share of a single leader's capacity."""

LOW_LOAD_REQUESTS = 60
"""The number of requests per region that measure the latency at low load."""

FAULT_AT_S = 0.1

WAIT_REQUEST_BYTES = 100
"""The largest request size in the runs with a fault.

Downtime depends on timeouts, not on request size. With small requests, even slow links carry enough
of them to measure it.
"""

RETRY_MS = 200.0
"""When clients retry after a fault. In a wide area they wait at least as long as hosts do."""

LONGER_FACTOR = 3
"""A run under load that was too short is rerun this many times as long."""


class WaitRun(NamedTuple):
    """The load and the length of a run with a fault.

    Each client of the silent host has to detect the fault itself, so a run lasts until all clients
    have had their turn. In a wide area that takes several retries, and a lower load makes up for
    the longer run.
    """

    timeouts: float
    """The length of the run after the fault, in multiples of `suspect_timeout_ms`."""
    low_load_share: float
    turn_s: float
    """The client count is chosen so that each sends one request in this time."""


LOCAL_WAIT_RUN = WaitRun(timeouts=2.3, low_load_share=0.5, turn_s=1.0)
WIDE_AREA_WAIT_RUN = WaitRun(timeouts=10.0, low_load_share=0.25, turn_s=5.0)


def peak_case(question: Question, design: Design) -> Settings:
    """Return the settings of a design's peak search."""
    case = searched_case(question, design.settings)
    trial = first_trial(question, case)
    warmup_s, duration_s = trial.warmup_s, trial.duration_s
    full_cpu_s = FULL_BASELINE_TRIAL_CPU_S if design.name == ONE_LEADER else FULL_TRIAL_CPU_S
    if cpu_s(trial) > full_cpu_s:
        warmup_s, duration_s = short_times_s(trial)
    return case | unless_given(question, run_times(warmup_s, duration_s))


def low_load_rps(config: RunConfig) -> float:
    """Return a load that is far below the capacity of one leader with these settings."""
    rate_rps = min(LOW_LOAD_RPS, LOW_LOAD_SHARE * capacity(config).throughput_rps)
    return round_significant(rate_rps, 2)


def low_load_case(question: Question, design: Design) -> Settings:
    """Return the settings of the run that measures the latency at low load."""
    baseline = question.config()
    rate_rps = low_load_rps(baseline)
    duration_s = LOW_LOAD_REQUESTS * baseline.client_actors / rate_rps
    settling_s = open_loop.settling_s(question.config(design.settings))
    clients = spare_clients(rate_rps, settling_s)
    case = _open_loop_case(question, design, rate_rps, clients)
    warmup_s = open_loop.loading_s(question.config(case)) + settling_s
    return case | run_times(warmup_s, duration_s)


def wait_case(question: Question, design: Design, cost: str) -> Settings:
    """Return the settings of the first run that measures `leader_wait_s` or `follower_wait_s`."""
    baseline = question.config()
    if not baseline.kv_trace:
        baseline = replace(baseline, request_bytes=min(baseline.request_bytes, WAIT_REQUEST_BYTES))
    run = WIDE_AREA_WAIT_RUN if question.is_wide_area else LOCAL_WAIT_RUN
    rate_rps = run.low_load_share * low_load_rps(baseline)
    config = tuned_config(question, design)
    settling_s = open_loop.settling_s(config)
    silent_host = 0 if cost == "leader_wait_s" else config.replicas - 1
    duration_s = FAULT_AT_S + run.timeouts * config.suspect_timeout_ms / 1e3
    return {
        **_open_loop_case(question, design, rate_rps, clients=run.turn_s * rate_rps),
        **_timeouts_for_waits(question, config),
        **run_times(settling_s, duration_s),
        # The fault is repaired when the load ends. Ordinary requests are answered before that.
        "cooldown_s": end_of_bin_s(settling_s),
        "faults": f"{FAULT_AT_S} pause host {silent_host}",
        "request_bytes": baseline.request_bytes,
    }


def _timeouts_for_waits(question: Question, config: RunConfig) -> Settings:
    """Return when clients retry, and how much Raft's timeouts vary."""
    settings: Settings = {}
    if question.is_wide_area:
        settling_ms = 1e3 * open_loop.settling_s(config)
        settings["client_timeout_ms"] = max(config.suspect_timeout_ms, settling_ms)
    else:
        settings["client_timeout_ms"] = RETRY_MS
        if "timeout_spread" in PROTOCOLS.find(config.protocol).options.__struct_fields__:
            # The timeouts vary by a tenth, and not twofold, so that every design suspects a silent
            # host after about the same time. In a wide area, that would split the votes.
            options = [*config.protocol_options.split(), "timeout_spread=0.1"]
            settings["protocol_options"] = " ".join(sorted(options))
    return unless_given(question, settings)


def load_case(question: Question, design: Design, state: UnderLoad, rate_rps: float) -> Settings:
    """Return the settings of the run that measures the latency under a load, in some state."""
    latency_s = max(state.p99_ms_min, design.latency_ms) / 1e3
    case = _open_loop_case(question, design, rate_rps, spare_clients(rate_rps, latency_s))
    case |= unless_given(question, open_loop.timers(state.least_ms))
    case |= state.settings
    return case | run_times(*open_loop.times_under_load_s(question.config(case), latency_s))


def lengthened(case: Settings) -> Settings:
    """Return the settings of a run under load that lasts `LONGER_FACTOR` times as long."""
    times_s = (LONGER_FACTOR * float(case[key]) for key in ("warmup_s", "duration_s"))
    return case | run_times(*times_s)


def needed_load_rps(question: Question) -> float:
    """Return the load under which the need is tested: the user's, but at least the low load."""
    return max(question.load_rps or 0, low_load_rps(question.config()))


def _open_loop_case(
    question: Question, design: Design, rate_rps: float, clients: float
) -> Settings:
    """Return the settings of a tuned design under a load. They leave nothing to the search."""
    config = tuned_config(question, design)
    tuned = {key: getattr(config, key) for key in TUNED}
    return design.settings | tuned | open_loop.arrivals(config, rate_rps, clients)


def run_times(warmup_s: float, duration_s: float) -> Settings:
    """Return the settings for a warm-up and a measurement of at least these lengths."""
    times_s = {"warmup_s": warmup_s, "duration_s": duration_s}
    return {key: in_range(key, end_of_bin_s(time_s)) for key, time_s in times_s.items()}
