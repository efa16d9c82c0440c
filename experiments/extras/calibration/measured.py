"""Reads from results what a calibration needs: the peaks of one system, and its hosts.

Points of one shape (`SHAPE`) differ in their load. Only the one with the highest throughput counts.
"""

import math
from collections.abc import Mapping, Sequence
from statistics import fmean
from typing import NamedTuple

import numpy as np
import pandas as pd

from actors.host_limits.profiles import TCP_HEADER_BYTES
from actors.notation.formatting import counted_values, format_value, round_significant
from actors.protocols.config import HostLimits, WorkloadConfig
from actors.protocols.traits import Trait
from experiments.errors import ArgumentError, InputError
from experiments.extras.calibration.fit import Usage
from experiments.metrics.bottlenecks import host_resources
from experiments.model.capacity import batch_settings
from experiments.schema.bottleneck import Cause, is_unsustainable
from experiments.schema.points import varying_settings
from experiments.schema.rows import Point, Run, cell, is_external, points_in, runs_in
from experiments.schema.validity import is_valid
from experiments.suite.run_config import (
    THROTTLES,
    RunConfig,
    Value,
    config_of,
    one_of,
    settings_with,
)

_EQUAL_IN_ALL_RUNS = (
    "protocol",
    "regions",
    "crash_model",
    "reads_from",
    *HostLimits.__struct_fields__,
)
_VARIED_FOR_A_PEAK = ("workload", "transport", "seed", *settings_with(Trait.TUNED), *THROTTLES)
SHAPE = tuple(
    key
    for key in WorkloadConfig.__struct_fields__
    if key not in (*_EQUAL_IN_ALL_RUNS, *_VARIED_FOR_A_PEAK)
)
"""The settings that distinguish peaks. Others are equal in all runs, or only lead up to a peak."""

_DELAY_MS = 0.1
"""The one-way delay that is assumed if the runs name none. It hardly changes a peak."""


class Hosts(NamedTuple):
    """The limits of the measured hosts."""

    network: Mapping[str, float]
    """The limits that a profile takes from these hosts as they are, without a fit."""
    cores: float
    is_real: bool

    def usable_cores(self, points: Sequence[Measured]) -> float:
        """Return the cores that the system used where it was CPU-bound, or else all cores.

        A real host also works for the operating system and for Ray.
        """
        saturated = [point.row for point in points if point.row["limited_by"] == Cause.CPU]
        if not (self.is_real and saturated):
            return self.cores
        columns = "cpu_cores_leader_host", "cpu_cores_other_hosts"
        used = fmean(np.nanmax([cell(row, key) for key in columns]) for row in saturated)
        return min(self.cores, round_significant(used))


class Measured(NamedTuple):
    """The point with the highest throughput for its `SHAPE`."""

    shape: Mapping[str, Value]
    row: Point
    """Its results, as `experiments.analysis.estimates.points.aggregate_repeats` returns them."""

    @property
    def usage(self) -> Usage:
        """What a request cost the leader and a follower."""
        bytes_per_mbit = 1e6 / 8
        return Usage(
            bytes_out=self._per_request("network_mbit_s_out", bytes_per_mbit),
            bytes_in=self._per_request("network_mbit_s_in", bytes_per_mbit),
            cpu_us=self._per_request("cpu_cores", 1e6),
        )

    def _per_request(self, column: str, factor: float) -> tuple[float, ...]:
        """Return a rate per request: of the leader if known, and then of a follower if known."""
        per_request = []
        for hosts in ("leader_host", "other_hosts"):
            rate = cell(self.row, f"{column}_{hosts}")
            is_known = rate > 0  # An unknown rate is 0 or NaN.
            if not is_known:
                break
            per_request.append(float(factor * rate / self.row["throughput_rps"]))
        return tuple(per_request)


def runs_of_system(runs: pd.DataFrame, protocol: str | None) -> pd.DataFrame:
    """Return the valid runs of one protocol without faults. Raise InputError.

    By default it is the only protocol, or the only external system.
    """
    usable = runs[(runs["faults"] == "") & (runs["regions"] == "") & (runs["throughput_rps"] > 0)]
    usable = usable[is_valid(usable)]
    if len(usable) and (usable["slow_hosts"] != "").all():
        raise InputError("has only runs with slow_hosts, and a profile describes equal hosts")
    usable = usable[usable["slow_hosts"] == ""]
    names = list(usable["protocol"].unique())
    if not names:
        raise InputError("has no valid run without faults and regions, so there is nothing to fit")
    if protocol is None:
        external_systems = {run["protocol"] for run in runs_in(usable) if is_external(run)}
        candidates = sorted(external_systems) or names
        if len(candidates) > 1:
            raise InputError(f"has runs of {' and '.join(candidates)}; choose one with --system")
        protocol = candidates[0]
    if protocol not in names:
        raise ArgumentError("system", protocol, one_of(protocol, names))
    usable = usable[usable["protocol"] == protocol]
    # A run that has left a follower behind counts only if its shape has no other.
    is_lagging = pd.Series(map(is_unsustainable, runs_in(usable)), usable.index, bool)
    all_of_shape_lag = is_lagging.groupby([usable[key] for key in SHAPE]).transform("all")
    usable = usable[~is_lagging | all_of_shape_lag]
    must_be_equal = ["crash_model", "reads_from"]
    # `--peak` tunes the options of our own protocols, but never an external system's.
    if any(usable["system_version"]):
        must_be_equal += ["protocol_options", "system_version"]
    for key in must_be_equal:
        if usable[key].nunique() > 1:
            raise InputError(f"has runs with different {key}; calibrate each kind separately")
    return usable


def highest(points: pd.DataFrame) -> list[Measured]:
    """Return the point with the highest throughput of each shape."""
    best = points.sort_values("throughput_rps").drop_duplicates(list(SHAPE), keep="last")
    rows = points_in(best.sort_values(["replicas", "request_bytes"]))
    default = RunConfig()
    differing = [key for key in SHAPE if (best[key] != getattr(default, key)).any()]
    keys = dict.fromkeys(["replicas", "request_bytes", *differing])
    return [Measured({key: cell(row, key) for key in keys}, row) for row in rows]


def hosts_of(runs: pd.DataFrame) -> Hosts:
    """Return the hosts on which all runs were measured. Raise InputError if they differ."""
    # Ray's overhead on the same hosts varies a little.
    alike = runs.assign(ray_cores=runs["ray_cores"].dropna().median())
    first, *other_hosts = map(_hosts_of_run, runs_in(alike))
    limit_keys = set(HostLimits.__struct_fields__) - {"profile", "disk", "dilation"}
    if any(hosts != first for hosts in other_hosts) or varying_settings(runs, limit_keys):
        raise InputError("has runs on hosts with different limits; calibrate each kind separately")
    return first


def _hosts_of_run(row: Run) -> Hosts:
    capacities = host_resources.capacities(row)
    network = {
        "egress_mbit_s": capacities["network_mbit_s_out"],
        "ingress_mbit_s": capacities["network_mbit_s_in"],
        "network_delay_ms": row["network_delay_ms"] or _DELAY_MS,
        "packet_header_bytes": row["packet_header_bytes"],
    }
    if host_resources.has_own_resources(row):
        network["packet_header_bytes"] = TCP_HEADER_BYTES
    limited = {key: float(value) for key, value in network.items() if math.isfinite(value)}
    cores = float(capacities["cpu_cores"]) if math.isfinite(capacities["cpu_cores"]) else 1.0
    if host_resources.has_own_resources(row) and not is_external(row):
        # Each actor of a protocol has one thread.
        cores = min(cores, 2.0 if batch_settings(config_of(row)).disseminates else 1.0)
    return Hosts(limited, cores, host_resources.has_own_resources(row))


def describe(settings: Mapping[str, Value]) -> str:
    """Describe some settings, such as "3 hosts, 1,000 bytes"."""
    return ", ".join(_describe_setting(key, value) for key, value in settings.items())


def _describe_setting(key: str, value: Value) -> str:
    if key == "replicas":
        return counted_values([value], "host")
    if key == "request_bytes":
        return f"{format_value(value)} bytes"
    return f"{key} = {format_value(value)}"
