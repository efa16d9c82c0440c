"""Fits the costs of a profile to a system's measured host usage per request.

The *costs* are settings such as the overhead bytes per message and the CPU time per request. The
*usage* is a host's total bytes and CPU time per request.

The usage that `experiments.model.capacity` computes is linear in these costs. So they
follow by non-negative least squares: first the bytes, and then the CPU, which also depends on the
bytes. The throughput is not fitted, but follows from the costs and the limits of the hosts.

Measurements may leave costs undetermined. With a single host count, for example, the leader's CPU
time can be divided in many ways between its clients and its followers. The fit then takes the
middle of all divisions, which keeps the worst error small, and reports their range. The range also
covers measurement errors. If two costs have similar effects, a small error changes both a lot.
"""

from collections.abc import Mapping, Sequence
from itertools import combinations
from typing import NamedTuple

import msgspec
import numpy as np
from msgspec.structs import replace

from actors.protocols.config import CPU_COSTS, OVERHEADS, WorkloadConfig
from experiments.extras.calibration.calibration_file import Cost
from experiments.metrics.measurement_window import Floats
from experiments.model.capacity import usage_per_host

BYTE_COSTS = tuple(key for key in OVERHEADS if key not in (*CPU_COSTS, "packet_header_bytes"))

MESSAGE_COSTS = ("overhead_bytes_per_message", "cpu_us_per_message")
"""Unless a system's batches are known, these count as per-request costs."""

_COST_STEP = 100.0
"""The step by which a cost is raised to find its effect: so large that packets hardly matter."""

_TOLERANCE = 1e-4
"""Solutions are equally good if their relative errors differ by at most this."""

_ERROR_MIN = 0.01
"""The minimum error of a usage: about what heartbeats and messages sharing a packet cause."""


class Usage(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """What a request costs the leader, and then a follower, where known."""

    bytes_out: tuple[float, ...] = ()
    bytes_in: tuple[float, ...] = ()
    cpu_us: tuple[float, ...] = ()


class Observation(NamedTuple):
    """The measured usage of a system, and the settings of the protocol that stands in for it."""

    config: WorkloadConfig
    usage: Usage
    has_batches: bool = False
    """Whether the batches of `config` are as large as the measured ones were."""


def fit(observations: Sequence[Observation]) -> dict[str, Cost]:
    """Return the costs that explain the observations best, by the names of their settings.

    Costs without observations are left out. The CPU time per byte, for example, shows only if the
    observations have different request sizes.
    """
    unobservable: set[str] = set()
    if not all(observation.has_batches for observation in observations):
        unobservable.update(MESSAGE_COSTS)
    if len({observation.config.request_bytes for observation in observations}) < 2:
        unobservable.add("cpu_ns_per_byte")
    byte_keys = [key for key in BYTE_COSTS if key not in unobservable]
    cpu_keys = [key for key in CPU_COSTS if key not in unobservable]

    byte_costs = _fit_costs(observations, byte_keys, ("bytes_out", "bytes_in"))
    with_byte_costs = [
        observation._replace(config=replace(observation.config, **values_of(byte_costs)))
        for observation in observations
    ]
    return byte_costs | _fit_costs(with_byte_costs, cpu_keys, ("cpu_us",))


def values_of(costs: Mapping[str, Cost]) -> dict[str, float]:
    """Return the settings with these costs."""
    return {key: cost.value for key, cost in costs.items()}


def with_cores(costs: Mapping[str, float], cores: float) -> dict[str, float]:
    """Return the costs on one modelled core that is as fast as `cores` real ones, such as 2 or 0.5.

    The number of modelled cores must be an integer.
    """
    scaled = {key: _round_to_4_digits(costs[key] / cores) for key in CPU_COSTS if key in costs}
    return {**costs, **scaled}


def modelled_usage(config: WorkloadConfig) -> Usage:
    """Return the usage that the model computes."""
    hosts = usage_per_host(config).values()
    return Usage(
        tuple(host.bytes_out for host in hosts),
        tuple(host.bytes_in for host in hosts),
        tuple(host.cpu_s * 1e6 for host in hosts),
    )


def _fit_costs(
    observations: Sequence[Observation], keys: Sequence[str], resources: Sequence[str]
) -> dict[str, Cost]:
    """Fit the costs that `keys` names to the fields of `Usage` that `resources` names."""
    equations = [
        _build_equations(observation, keys, resources)
        for observation in observations
        if _measured_entries(observation.usage, observation.usage, resources).any()
    ]
    if not equations:
        return {}
    effects = np.vstack([effects for effects, _ in equations])
    targets = np.concatenate([targets for _, targets in equations])
    solutions = _best_solutions(effects, targets)
    uncertainty = _uncertainty(effects, targets, solutions[0])
    values = solutions.mean(axis=0)
    lows = np.maximum(solutions.min(axis=0) - uncertainty, 0)
    highs = solutions.max(axis=0) + uncertainty
    return {
        key: Cost(_round_to_4_digits(value), _round_to_4_digits(low), _round_to_4_digits(high))
        for key, value, low, high in zip(keys, values, lows, highs, strict=True)
    }


def _build_equations(
    observation: Observation, keys: Sequence[str], resources: Sequence[str]
) -> tuple[Floats, Floats]:
    """Return `effects` and `targets`, so that the costs should satisfy `effects @ costs = targets`.

    There is a row for each measured usage, and a column for each key. Both are divided by the
    highest usage of the observation, so that errors count as shares of it.
    """
    usage = observation.usage
    measured = _measured_entries(usage, usage, resources)
    without_costs = replace(observation.config, **dict.fromkeys(keys, 0.0))
    base = _measured_entries(modelled_usage(without_costs), usage, resources)
    columns = []
    for key in keys:
        raised = modelled_usage(replace(without_costs, **{key: _COST_STEP}))
        columns.append((_measured_entries(raised, usage, resources) - base) / _COST_STEP)
    return np.column_stack(columns) / measured.max(), (measured - base) / measured.max()


def _round_to_4_digits(cost: float) -> float:
    return float(f"{cost:.4g}")


def _uncertainty(effects: Floats, targets: Floats, solution: Floats) -> Floats:
    """Return how far measurement errors can move each cost.

    A fit absorbs a part of these errors. So each measurement is assumed to be off by twice the
    largest residual, and at least by `_ERROR_MIN`.
    """
    lengths = _column_lengths(effects)
    error = max(2 * np.abs(effects @ solution - targets).max(), _ERROR_MIN)
    # The pseudo-inverse maps errors of the targets to errors of the costs. At worst they all add.
    sensitivity = np.abs(np.linalg.pinv(effects / lengths, _TOLERANCE)).sum(axis=1)
    uncertainty: Floats = error * sensitivity / lengths
    return uncertainty


def _column_lengths(effects: Floats) -> Floats:
    """Return the length of each column, by which it is normalized. No length is zero."""
    lengths: Floats = np.maximum(np.linalg.norm(effects, axis=0), np.finfo(float).tiny)
    return lengths


def _measured_entries(usage: Usage, measured: Usage, resources: Sequence[str]) -> Floats:
    """Return the values of `usage` for some resources, on the hosts that `measured` has."""
    values: list[float] = []
    for resource in resources:
        hosts = len(getattr(measured, resource))
        values += getattr(usage, resource)[:hosts]
    return np.array(values, float)


def _best_solutions(effects: Floats, targets: Floats) -> Floats:
    """Return the corners of the set of non-negative least-squares solutions, one in each row.

    There are few unknowns, so every subset of them is tried as the positive ones, with all others
    at 0. A subset gives a candidate if its least-squares solution is unique and positive.
    """
    unknowns = effects.shape[1]
    lengths = _column_lengths(effects)
    candidates = [np.zeros(unknowns)]
    for count in range(1, unknowns + 1):
        for positive in map(list, combinations(range(unknowns), count)):
            values, _, rank, _ = np.linalg.lstsq(
                (effects / lengths)[:, positive], targets, _TOLERANCE
            )
            if rank == count and (values > _TOLERANCE).all():
                candidate = np.zeros(unknowns)
                candidate[positive] = values / lengths[positive]
                candidates.append(candidate)
    errors = np.linalg.norm(candidates @ effects.T - targets, axis=1)
    best: Floats = np.array(candidates)[errors <= errors.min() + _TOLERANCE]
    return best
