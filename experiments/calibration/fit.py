"""Fits the costs of a profile to what the hosts of a system used for each request.

The usage that `experiments.results.capacity` computes is linear in these costs. So they follow by
non-negative least squares: first the bytes, and then the CPU, which also depends on the bytes. The
throughput is not fitted, but follows from the costs and the limits of the hosts.

Measurements may leave costs open. With a single number of hosts, for example, the leader's CPU time
can be divided in many ways between its clients and its followers. The fit then takes the middle of
all divisions, which keeps the worst error small, and reports their range. The range also covers the
errors of the measurements, which move costs with similar effects far.
"""

from collections.abc import Mapping, Sequence
from itertools import combinations
from typing import NamedTuple

import msgspec
import numpy as np
from msgspec.structs import replace

from actors.protocols.config import CPU_COSTS, OVERHEADS, WorkloadConfig
from experiments.results.calibration_file import Cost
from experiments.results.capacity import usage_per_host
from experiments.results.precision import Floats

BYTE_COSTS = tuple(key for key in OVERHEADS if key not in (*CPU_COSTS, "packet_header_bytes"))

OF_MESSAGES = ("overhead_bytes_per_message", "cpu_us_per_message")
"""Unless the batches of a system are known, these count as costs of the requests in them."""

_STEP = 100.0
"""A cost is raised by so much to find its effect: enough that whole packets hardly matter."""

_EQUAL = 1e-4
"""Solutions are equally good if their relative errors differ by at most this."""

_ERROR_MIN = 0.01
"""The least error of a usage. Heartbeats, and messages that share a packet, cause about so much."""


class Usage(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """What a request costs the leader, and then a follower, as far as it is known."""

    bytes_out: tuple[float, ...] = ()
    bytes_in: tuple[float, ...] = ()
    cpu_us: tuple[float, ...] = ()


class Observation(NamedTuple):
    """The measured usage of a system, and the settings of a protocol of ours that resembles it."""

    config: WorkloadConfig
    usage: Usage
    has_batches: bool = False
    """Whether the batches of `config` are as large as the measured ones were."""


def fit(observations: Sequence[Observation]) -> dict[str, Cost]:
    """Return the costs that explain the observations best, by the names of their settings.

    Costs on which nothing was observed are left out, as is that of a byte with a single size.
    """
    hidden = set() if all(each.has_batches for each in observations) else {*OF_MESSAGES}
    if len({each.config.request_bytes for each in observations}) < 2:
        hidden.add("cpu_ns_per_byte")
    byte_costs, cpu_costs = (
        [k for k in keys if k not in hidden] for keys in (BYTE_COSTS, CPU_COSTS)
    )
    of_bytes = _fit(observations, byte_costs, ("bytes_out", "bytes_in"))
    with_bytes = [
        each._replace(config=replace(each.config, **values_of(of_bytes))) for each in observations
    ]
    return of_bytes | _fit(with_bytes, cpu_costs, ("cpu_us",))


def values_of(costs: Mapping[str, Cost]) -> dict[str, float]:
    """Return the settings with these costs."""
    return {key: cost.value for key, cost in costs.items()}


def with_cores(costs: Mapping[str, float], cores: float) -> dict[str, float]:
    """Return the costs on one core that does the work of so many, or of a part of one.

    Several modelled cores would stay partly idle, since each batch is executed on a single one.
    """
    scaled = {key: float(f"{costs[key] / cores:.4g}") for key in CPU_COSTS if key in costs}
    return {**costs, **scaled}


def modelled_usage(config: WorkloadConfig) -> Usage:
    """Return the usage that the model computes."""
    hosts = usage_per_host(config).values()
    return Usage(
        tuple(each.bytes_out for each in hosts),
        tuple(each.bytes_in for each in hosts),
        tuple(each.cpu_s * 1e6 for each in hosts),
    )


def _fit(
    observations: Sequence[Observation], keys: Sequence[str], resources: Sequence[str]
) -> dict[str, Cost]:
    """Fit some costs to some resources. Errors count as shares of the highest usage of a point."""
    effects, targets = [], []
    for config, usage, _ in observations:
        measured = _known(usage, usage, resources)
        if measured.any():
            without = replace(config, **dict.fromkeys(keys, 0.0))
            base = _known(modelled_usage(without), usage, resources)
            raised = (modelled_usage(replace(without, **{key: _STEP})) for key in keys)
            columns = [(_known(each, usage, resources) - base) / _STEP for each in raised]
            effects.append(np.column_stack(columns) / measured.max())
            targets.append((measured - base) / measured.max())
    if not effects:
        return {}
    equations = np.vstack(effects), np.concatenate(targets)
    solutions = _best_solutions(*equations)
    values, reach = solutions.mean(axis=0), _reach(*equations, solutions[0])
    lows, highs = np.maximum(solutions.min(axis=0) - reach, 0), solutions.max(axis=0) + reach
    return {
        key: Cost(*(float(f"{each:.4g}") for each in numbers))
        for key, *numbers in zip(keys, values, lows, highs, strict=True)
    }


def _reach(effects: Floats, targets: Floats, solution: Floats) -> Floats:
    """Return by how much the errors of the measurements can move each cost.

    A fit absorbs a part of them. So each counts twice as much as the largest one that remains,
    and at least `_ERROR_MIN`.
    """
    lengths = np.maximum(np.linalg.norm(effects, axis=0), np.finfo(float).tiny)
    error = max(2 * np.abs(effects @ solution - targets).max(), _ERROR_MIN)
    reach: Floats = error * np.abs(np.linalg.pinv(effects / lengths, _EQUAL)).sum(axis=1) / lengths
    return reach


def _known(usage: Usage, measured: Usage, resources: Sequence[str]) -> Floats:
    """Return those values of `usage` that were `measured`."""
    parts = (getattr(usage, each)[: len(getattr(measured, each))] for each in resources)
    return np.array([value for part in parts for value in part], float)


def _best_solutions(effects: Floats, targets: Floats) -> Floats:
    """Return the corners of the set of non-negative least-squares solutions, one in each row.

    There are few unknowns, so each choice of those that are positive is tried.
    """
    unknowns = effects.shape[1]
    lengths = np.maximum(np.linalg.norm(effects, axis=0), np.finfo(float).tiny)
    corners = [np.zeros(unknowns)]
    for count in range(1, unknowns + 1):
        for chosen in map(list, combinations(range(unknowns), count)):
            values, _, rank, _ = np.linalg.lstsq((effects / lengths)[:, chosen], targets, _EQUAL)
            if rank == count and (values > _EQUAL).all():
                corners.append(np.zeros(unknowns))
                corners[-1][chosen] = values / lengths[chosen]
    errors = np.linalg.norm(corners @ effects.T - targets, axis=1)
    best: Floats = np.array(corners)[errors <= errors.min() + _EQUAL]
    return best
