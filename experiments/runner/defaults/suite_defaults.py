"""The defaults of a sweep as a whole: its load, its repeats, its store and its real hosts.

The user's own value always wins. A default applies only if every point that it concerns accepts it,
so it never causes a refusal. Commands that measure the machine or fit a model skip these defaults.
"""

from collections.abc import Collection, Sequence

from msgspec.structs import replace

from actors.notation.formatting import round_significant
from actors.protocols.registry import PROTOCOLS
from actors.services.kv_filling import starts_empty
from actors.systems.registry import is_system
from experiments.analysis.estimates.precision import REPEATS_MIN
from experiments.model.capacity import can_saturate
from experiments.runner.planning import margins
from experiments.runner.planning.loading_time import loading_s
from experiments.runner.planning.real_load import expected_real_load
from experiments.runner.planning.simulation_cost import run_s
from experiments.runner.planning.windows import modelled, unbatched_capacity_rps
from experiments.suite.definition import Chosen, Suite
from experiments.suite.run_config import BIN_S, RunConfig

_Asked = Sequence[tuple[RunConfig, Collection[str]]]
"""Each point of a suite, and the settings that the user gave it."""


def with_defaults(suite: Suite) -> Suite:
    """Return a suite with what Paxoscope has `chosen` for the keys that it leaves open."""
    suite = suite.as_asked()
    if suite.is_tuned:  # Its trials are the user's own choices.
        return suite
    asked = list(replace(suite, survey=None).described())
    real = [(point, given) for point, given in asked if point.has_real_hosts]
    are_our_actors = all(_runs_our_actors(point) for point, _ in real)
    is_on_ray = any(point.backend != "simulation" for point, _ in asked)
    has_load = _can_choose_load(suite, asked)
    chosen = Chosen(
        load=has_load,
        clients=0 if has_load else _fitting_clients(suite, asked),
        repeats=REPEATS_MIN if is_on_ray and not (suite.repeats or suite.precision) else 0,
        frames=are_our_actors and any("requests_per_frame_max" not in given for _, given in real),
        cpus=suite.fills_cpu is None and not suite.fills_link and _needs_own_cpus(real, suite),
        store=_can_fill_stores(asked),
    )
    return replace(suite, load="auto" if has_load else suite.load, chosen=chosen)


def _runs_our_actors(point: RunConfig) -> bool:
    return point.backend == "ray" and not is_system(point.protocol)


def _needs_own_cpus(real: _Asked, suite: Suite) -> bool:
    """Return whether hosts leave their CPUs open, and the load is not light at every point.

    At a light load, hosts do not compete for the cores, and a quota would only add latency.
    """
    return any(
        "soft_quota_cores" not in given and not point.cores_per_host and _runs_our_actors(point)
        for point, given in real
    ) and (suite.searches_peaks or not all(_is_light(point) for point, _ in real))


def _is_light(point: RunConfig) -> bool:
    """Return whether an open loop keeps all hosts together below one core, without batching."""
    if not point.arrival_rate_rps or point.protocol not in PROTOCOLS.built_in():
        return False
    return point.arrival_rate_rps * point.replicas <= unbatched_capacity_rps(modelled(point))


def _can_fill_stores(asked: _Asked) -> bool:
    """Return whether some stores would begin empty, and all of them are quick to fill."""
    empty = [point for point, given in asked if starts_empty(point) and "kv_start" not in given]
    return bool(empty) and all(_filling_s(point) <= margins.FITTED_RUN_S_MAX for point in empty)


def _filling_s(point: RunConfig) -> float:
    """Return about how much longer a run takes if it first fills its store."""
    filled = replace(point, kv_start="filled")
    if point.backend != "simulation":
        return loading_s(filled) * point.dilation
    return run_s(replace(filled, run_length="fixed", warmup_s=0, duration_s=BIN_S, cooldown_s=0))


def _can_choose_load(suite: Suite, asked: _Asked) -> bool:
    return not suite.searches_peaks and all(
        {"clients", "arrival_rate_rps"}.isdisjoint(given)
        and point.pairing == "in_turn"
        and point.backend != "null_actor"
        and can_saturate(point)
        for point, given in asked
    )


def _fitting_clients(suite: Suite, asked: _Asked) -> int:
    """Return how many closed-loop clients all points can bear; 0 if the usual count will do.

    All points get the same count, because the clients are the workload.
    """
    closed_loops = [
        point
        for point, given in asked
        if "clients" not in given and not point.arrival_rate_rps and not suite.is_searched(point)
    ]
    fitting = min(map(_clients_max, closed_loops), default=RunConfig().clients)
    if fitting >= RunConfig().clients:
        return 0
    return max(fitting, *(point.client_actors for point in closed_loops))


def _clients_max(point: RunConfig) -> int:
    """Return how many clients fit the send queues and, with faults, add little to a downtime."""
    in_queues = point.queue_bytes_max // (margins.BUFFER_FACTOR * max(1, point.request_bytes))
    if not point.faults or is_system(point.protocol):
        return in_queues
    if point.has_real_hosts:  # No survey has chosen their quota yet.
        cores = point.soft_quota_cores or margins.TYPICAL_QUOTA_CORES
        point = replace(point, soft_quota_cores=cores, requests_per_frame_max=1)
    queueing_s = margins.FAILOVER_QUEUE_SHARE * point.suspect_timeout_ms / 1e3
    latency_s = expected_real_load(replace(point, clients=1)).latency_s + queueing_s
    in_time = expected_real_load(point).rate_rps * latency_s
    return min(in_queues, max(point.replicas, round(round_significant(in_time, 1))))
