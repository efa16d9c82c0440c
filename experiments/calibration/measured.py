"""Reads from results what a calibration needs: the peaks of one system, and its hosts."""

import math
from collections.abc import Mapping, Sequence
from statistics import fmean
from typing import NamedTuple

import numpy as np
import pandas as pd

from actors.host_limits.profiles import TCP_HEADER_BYTES
from actors.protocols.config import HostLimits, WorkloadConfig
from actors.protocols.traits import Trait
from experiments.calibration.fit import Usage
from experiments.errors import ArgumentError, InputError
from experiments.results import limits, statistics
from experiments.results.limits import Row
from experiments.suite.run_config import (
    THROTTLES,
    RunConfig,
    Value,
    format_value,
    one_of,
    settings_with,
)

_OF_ALL_RUNS = ("protocol", "regions", "crash_model", "reads_from", *HostLimits.__struct_fields__)
_OF_NO_PEAK = ("workload", "transport", "seed", *settings_with(Trait.TUNED), *THROTTLES)
SHAPE = tuple(
    key for key in WorkloadConfig.__struct_fields__ if key not in (*_OF_ALL_RUNS, *_OF_NO_PEAK)
)
"""The settings that distinguish peaks. Others are equal in all runs, or only lead up to a peak."""

NETWORK = ("egress_mbit_s", "ingress_mbit_s", "network_delay_ms", "packet_header_bytes")
"""The limits that a profile takes from the measured hosts, without a fit."""

_DELAY_MS = 0.1
"""The one-way delay that is assumed if the runs name none. It hardly changes a peak."""


class Hosts(NamedTuple):
    """The limits of the measured hosts."""

    network: Mapping[str, float]
    """Their settings."""
    cores: float
    is_real: bool

    def usable_cores(self, points: Sequence["Measured"]) -> float:
        """Return the cores that the system got where they limited it, or else all of them.

        A real host also works for the operating system and for Ray.
        """
        saturated = [each.row for each in points if each.row["limited_by"] == limits.CPU]
        if not (self.is_real and saturated):
            return self.cores
        columns = "cpu_cores_leader_host", "cpu_cores_other_hosts"
        used = fmean(np.nanmax([row[key] for key in columns]) for row in saturated)
        return min(self.cores, float(f"{used:.3g}"))


class Measured(NamedTuple):
    """The point with the highest throughput, among those with the same `SHAPE`."""

    shape: Mapping[str, Value]
    row: Row
    """As `experiments.results.statistics.aggregate_repeats` returns it."""

    @property
    def usage(self) -> Usage:
        """What a request cost the leader and a follower."""
        return Usage(
            self._per_request("network_mbit_s_out", 1e6 / 8),
            self._per_request("network_mbit_s_in", 1e6 / 8),
            self._per_request("cpu_cores", 1e6),
        )

    def _per_request(self, column: str, factor: float) -> tuple[float, ...]:
        rates = (self.row[f"{column}_{whose}"] for whose in ("leader_host", "other_hosts"))
        known = [factor * rate / self.row["throughput_rps"] for rate in rates if rate > 0]
        return tuple(map(float, known)) if self.row[f"{column}_leader_host"] > 0 else ()


def runs_of_system(runs: pd.DataFrame, protocol: str | None) -> pd.DataFrame:
    """Return the valid runs of one protocol without faults. Raise InputError.

    By default it is the only protocol, or the only real system.
    """
    usable = runs[(runs["faults"] == "") & (runs["regions"] == "") & (runs["throughput_rps"] > 0)]
    usable = usable[statistics.is_valid(usable)]
    names = [*usable["protocol"].unique()]
    if not names:
        raise InputError("has no valid run without faults and regions, so there is nothing to fit")
    if protocol is None:
        of_systems = filter(limits.is_real, usable.to_dict("records"))
        real = sorted({run["protocol"] for run in of_systems}) or names
        if len(real) > 1:
            raise InputError(f"has runs of {' and '.join(real)}; choose one with --system")
        protocol = real[0]
    if protocol not in names:
        raise ArgumentError("system", protocol, one_of(protocol, names))
    usable = usable[usable["protocol"] == protocol]
    # A run that has left a follower behind counts only if its shape has no other.
    is_lagging = usable["limited_by"] == limits.LAGGING
    usable = usable[
        ~is_lagging | is_lagging.groupby([usable[key] for key in SHAPE]).transform("all")
    ]
    # `--peak` tunes the options of our own protocols, but never those of a real system.
    own = ("protocol_options", "system_version") if any(usable["system_version"]) else ()
    for key in ("crash_model", "reads_from", *own):
        if usable[key].nunique() > 1:
            raise InputError(f"has runs with different {key}; calibrate each kind by itself")
    return usable


def highest(points: pd.DataFrame) -> list[Measured]:
    """Return the point with the highest throughput of each shape."""
    best = points.sort_values("throughput_rps").drop_duplicates([*SHAPE], keep="last")
    rows = best.sort_values(["replicas", "request_bytes"]).to_dict("records")
    default = RunConfig()
    differing = [key for key in SHAPE if (best[key] != getattr(default, key)).any()]
    keys = dict.fromkeys(["replicas", "request_bytes", *differing])
    return [Measured({key: row[key] for key in keys}, row) for row in rows]


def hosts_of(runs: pd.DataFrame) -> Hosts:
    """Return the hosts on which all runs were measured. Raise InputError if they differ."""
    first, *others = map(_hosts_of, runs.to_dict("records"))
    costs = {*HostLimits.__struct_fields__} - {"profile", "disk", "dilation"}
    if any(each != first for each in others) or statistics.varying_settings(runs, costs):
        raise InputError("has runs on hosts with different limits; calibrate each kind by itself")
    return first


def _hosts_of(row: Row) -> Hosts:
    most = limits.capacities(row)
    network = {key: row[key] for key in NETWORK} | {
        "egress_mbit_s": most["network_mbit_s_out"],
        "ingress_mbit_s": most["network_mbit_s_in"],
        "network_delay_ms": row["network_delay_ms"] or _DELAY_MS,
        **({"packet_header_bytes": TCP_HEADER_BYTES} if limits.is_real(row) else {}),
    }
    limited = {key: float(value) for key, value in network.items() if math.isfinite(value)}
    cores = float(most["cpu_cores"]) if math.isfinite(most["cpu_cores"]) else 1.0
    return Hosts(limited, cores, limits.is_real(row))


def describe(settings: Mapping[str, Value]) -> str:
    """Return some settings in words, such as "3 hosts, 1,000 bytes"."""
    units = {"replicas": "hosts", "request_bytes": "bytes"}
    return ", ".join(
        f"{format_value(value)} {units[key]}" if key in units else f"{key} = {format_value(value)}"
        for key, value in settings.items()
    ).replace("1 hosts", "1 host", settings.get("replicas") == 1)
