"""Records the result of a simulated run in its `Design`."""

from collections.abc import Iterable

from msgspec.structs import replace

from actors.protocols.registry import PROTOCOLS
from experiments.extras.advice.computing import tuned_config, tuning_of
from experiments.extras.advice.design import COSTS, Design
from experiments.extras.advice.plan import LOADS, Purpose
from experiments.extras.advice.question import Question
from experiments.extras.advice.spending import cpu_share, spending
from experiments.metrics.window_latency import is_lower_bound
from experiments.model.capacity import capacity
from experiments.schema.bottleneck import Bottleneck
from experiments.schema.measures import DOWNTIME, MEAN_LATENCY
from experiments.schema.rows import Run
from experiments.schema.validity import is_valid_run
from experiments.suite.run_config import config_of

_PEAK_AND_COSTS = (
    *("simulated_rps", "simulated_limit", "is_lower_bound", "tuning", "relay_groups"),
    *(*COSTS, "cut_short"),
)
"""The fields of a design that simulations fill in, and that do not depend on the need."""


def with_result(question: Question, design: Design, purpose: Purpose, run: Run) -> Design:
    """Return a design with the number that a run has measured for it, if the run is valid."""
    if purpose in LOADS:
        design = _with_load(design, run)
    if not is_valid_run(run):
        return design
    if purpose is Purpose.PEAK:
        design = _with_peak(question, design, run)
    elif purpose is Purpose.LATENCY:
        design = _with_low_load(design, run)
    elif run["faults"]:
        design = _with_wait(design, purpose.value, run)
    if run["faults"] or run["hosts_down"]:
        return design
    return _with_curve_point(design, purpose, run)


def with_results_of_equal(
    design: Design, simulated: Iterable[Design], *, has_same_load: bool
) -> Design:
    """Return a computed design with the results of an equal one, simulated for another need.

    The runs under load hold for any latency target, but only if the need `has_same_load`.
    """
    for other in simulated:
        # The batch delay depends on the needed load.
        is_equal = (other.name, other.settings) == (design.name, design.settings)
        if is_equal and other.tuning and other.batch_delay_ms == design.batch_delay_ms:
            design = replace(design, **{field: getattr(other, field) for field in _PEAK_AND_COSTS})
            return _with_loads_of(design, other) if has_same_load else design
    return design


def _with_loads_of(design: Design, simulated: Design) -> Design:
    """Return a design with the results of an equal one in each state that both have."""
    known = {state.hosts_down: state for state in simulated.under_load}
    under_load = [
        other
        if (other := known.get(state.hosts_down)) and other.settings == state.settings
        else state
        for state in design.under_load
    ]
    return replace(design, under_load=under_load, curve=simulated.curve if under_load else {})


def _with_peak(question: Question, design: Design, run: Run) -> Design:
    """Return a design with its simulated peak. Its computed numbers follow the new tuning."""
    config = config_of(run)
    bottleneck = Bottleneck.of(run)
    computed = capacity(config)
    design = replace(
        design,
        simulated_rps=run["throughput_rps"],
        simulated_limit=bottleneck.name,
        is_lower_bound=bottleneck.bound == "at least",
        computed_rps=computed.throughput_rps,
        computed_limit=computed.bottleneck.name,
        tuning=tuning_of(config),
        relay_groups=PROTOCOLS.find(config.protocol).relays(config),
        cpu_share=cpu_share(config, computed.throughput_rps),
    )
    under_load = [
        replace(
            state,
            computed_rps=capacity(tuned_config(question, design, state.settings)).throughput_rps,
        )
        for state in design.under_load
    ]
    return replace(design, under_load=under_load, spending=spending(config, design.resource))


def _with_curve_point(design: Design, purpose: Purpose, run: Run) -> Design:
    """Return a design whose curve has a run, in place of a shorter one with the same purpose.

    An overloaded run has no point, since its latency only reflects the run's length.
    """
    curve = {key: point for key, point in design.curve.items() if key != purpose.value}
    if not run["overloaded"] > 0:
        load_rps = run["arrival_rate_rps"] or run["throughput_rps"]
        curve[purpose.value] = load_rps, run["latency_ms_p99"]
    return replace(design, curve=curve)


def _with_low_load(design: Design, run: Run) -> Design:
    """Return a design with its latency at low load, a lower bound under the needed load."""
    # With so few requests the 99th percentile may be overstated, but hardly the 95th.
    under_load = [
        state if state.hosts_down else replace(state, low_load_ms=run["latency_ms_p95"])
        for state in design.under_load
    ]
    return replace(design, latency_ms=run[MEAN_LATENCY], under_load=under_load)


def _with_wait(design: Design, wait: str, run: Run) -> Design:
    """Return a design with its downtime: the longest latency of a run with a fault."""
    # In a run this short, the 99.9th percentile is the longest latency. The column `DOWNTIME` would
    # also count the gaps between request arrivals.
    wait_s = float(run["latency_ms_p999"]) / 1e3
    cut_short = set(design.cut_short) - {wait}
    if is_lower_bound(run, DOWNTIME):
        cut_short.add(wait)
    return replace(design, **{wait: wait_s}, cut_short=tuple(sorted(cut_short)))


def _with_load(design: Design, run: Run) -> Design:
    """Return a design with the result of a run under the needed load, even a failed run."""
    result: dict[str, bool | float]
    if not is_valid_run(run):
        result = {"has_failed": True}
    elif run["overloaded"] > 0:  # Its latency only reflects the run's length.
        result = {"is_overloaded": True, "p99_ms": 0.0}
    else:
        result = {"is_overloaded": False, "p99_ms": run["latency_ms_p99"]}
    simulated = design.degraded if run["hosts_down"] else design.healthy
    under_load = [
        replace(state, **result) if state is simulated else state for state in design.under_load
    ]
    return replace(design, under_load=under_load)
