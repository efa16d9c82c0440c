"""The suites of a measurement, as they follow from its hardware.

A search for each peak would take most of an hour. Instead, each host that serves clients gets
enough of them to fill its batches, a count that does not depend on its speed. Each run records its
bottleneck, so a throughput that is not a peak counts only as a bound.
"""

from collections.abc import Mapping
from typing import Any, NamedTuple

from experiments.analysis.estimates.precision import REPEATS_FOR_CONFIDENCE
from experiments.errors import SUDO_PAXOSCOPE
from experiments.reproduction.readings import COMPARED
from experiments.reproduction.real_hosts.hardware import (
    HOST_COUNTS,
    PREDICTED_HOSTS,
    Hardware,
    Setup,
)
from experiments.runner.planning.fairness import fair_settings, large_request_bytes
from experiments.runner.planning.margins import REAL_CPU_COSTS
from experiments.suite import Suite, parse
from experiments.suite.measured_suites import CLIENTS, CRASHES, LINKS, NAMES, REPLICAS, UNLOADED
from experiments.suite.run_config import UNPLANNED_WINDOWS, RunConfig, Value


class _Length(NamedTuple):
    """How often and how long each point of a suite runs."""

    repeats: int
    warmup_s: float
    duration_s: float


_QUICK_LENGTHS = {
    REPLICAS: _Length(repeats=2, warmup_s=3, duration_s=5),
    # Replies arrive a whole window at a time. On 7 hosts with 10 Mbit/s, JPaxos answers three
    # windows per second, so 16 s cover about 50 of them.
    LINKS: _Length(repeats=2, warmup_s=3, duration_s=16),
    # Under a soft quota, JPaxos queues its highest load for two seconds.
    CLIENTS: _Length(repeats=1, warmup_s=2, duration_s=3),
    UNLOADED: _Length(repeats=2, warmup_s=0.5, duration_s=2),
    CRASHES: _Length(repeats=2, warmup_s=1, duration_s=5),
}

_FULL_LENGTHS = {
    REPLICAS: _Length(REPEATS_FOR_CONFIDENCE, warmup_s=8, duration_s=12),
    LINKS: _Length(REPEATS_FOR_CONFIDENCE, warmup_s=8, duration_s=32),
    CLIENTS: _Length(REPEATS_FOR_CONFIDENCE, warmup_s=4, duration_s=10),
    UNLOADED: _Length(REPEATS_FOR_CONFIDENCE, warmup_s=0.5, duration_s=10),
    CRASHES: _Length(REPEATS_FOR_CONFIDENCE, warmup_s=1, duration_s=10),
}

_QUICK_SPAXOS_WARMUPS_S = {3: 4.0, 5: 4.0, 7: 4.5, 9: 5.0, 11: 5.5}
"""By host count: three latencies at the peak on a slow machine, with a margin for noise."""

_QUICK_CLIENTS = (100, 1000, 5000, 15_000, 20_000)
"""The loads of the client curve. The last two fill every host's window with full batches.

Beyond that, further clients only queue, so both protocols have levelled off on any CPU.
"""

_FULL_CLIENTS = tuple(sorted((10, 30, 300, 10_000, 40_000, *_QUICK_CLIENTS)))

_CPU_BOUND = (REPLICAS, CLIENTS)

WITH_SLOW_LINKS = (LINKS, CRASHES)
"""The suites for which our test bed limits the links. Other hardware keeps its own limits."""

LINKS_COMMAND = (
    f"{SUDO_PAXOSCOPE} reproduce measured --quick --claim real-leader-network "
    "--out results/reproduction-links"
)
"""Tests the link-bound claim. A folder keeps its setup, so this needs one of its own."""

SMALL_REQUEST_BYTES = 20

_PROTOCOLS = list(COMPARED)

_SMALL_REQUESTS: Mapping[str, Value] = {
    "request_bytes": SMALL_REQUEST_BYTES,
    # As if each client had a connection of its own. Otherwise a host would handle all requests of a
    # frame as one array, and serving clients would cost it nearly nothing.
    "requests_per_frame_max": 1,
}

_WITHOUT_TIMEOUTS: Mapping[str, Value] = {
    "heartbeat_interval_ms": 1000,
    "suspect_timeout_ms": 10_000,
    "client_timeout_ms": 60_000,
    "retransmit_timeout_ms": 3000,
    "fetch_delay_ms": 3000,
    "catch_up_delay_ms": 3000,
}
"""Keeps saturated hosts from mistaking their queues for failures."""

_REQUESTS_PER_SMALL_BATCH = 2340
"""With their headers, they fill the default batch."""

_PENDING_BATCHES = 4
"""What a host admits. Without backpressure, it would read and answer all requests in bursts."""

_BATCHES_OF_CLIENTS = 6
"""More than a host admits, so that it always has requests to read."""

_REQUESTS_PER_LARGE_BATCH = 8
_LARGE_BATCHES_IN_FLIGHT = 8

_MBIT_S_PER_CORE = 8e3 / REAL_CPU_COSTS["cpu_ns_per_byte"]
"""What a core could send if it did nothing else."""


def suites_for(hardware: Hardware, *, quick: bool) -> dict[str, Suite]:
    """Return the suites that can run on some hardware, by name."""
    documents = {
        REPLICAS: _peaks_by_hosts(hardware, quick=quick),
        LINKS: _peaks_of_links(hardware, quick=quick),
        CLIENTS: _by_clients(quick=quick),
        UNLOADED: _unloaded(hardware, quick=quick),
        CRASHES: _crashes(),
    }
    suites = {}
    for name in (name for name in NAMES if name not in why_left_out(hardware)):
        repeats, warmup_s, duration_s = (_QUICK_LENGTHS if quick else _FULL_LENGTHS)[name]
        base = {
            "cores_per_host": int(not hardware.has_quota),
            "client_actors": hardware.client_actors(min(HOST_COUNTS)),
            "warmup_s": warmup_s,
            "duration_s": duration_s,
            "cooldown_s": 0.1,
            **UNPLANNED_WINDOWS,
            **documents[name]["base"],
        }
        if name in with_quota(hardware):
            base |= {**_SMALL_REQUESTS, "soft_quota_cores": hardware.host_cores}
        suites[name] = parse({**documents[name], "name": name, "repeats": repeats, "base": base})
    return suites


def on_request(hardware: Hardware) -> set[str]:
    """Return the suites that a quick measurement runs only if a claim or a figure asks for them.

    Crashes decide no verdict, nor does a low load on hosts with a quota. A test bed takes minutes.
    """
    names = {CRASHES, *on_test_bed(hardware)}
    if hardware.has_quota:
        names.add(UNLOADED)
    return names - why_left_out(hardware).keys()


def on_test_bed(hardware: Hardware) -> set[str]:
    """Return the suites that run on a test bed which the measurement builds."""
    return set(NAMES) - set(_CPU_BOUND) if hardware.has_test_bed else set()


def with_quota(hardware: Hardware) -> set[str]:
    """Return the suites for which the measurement sets a soft quota.

    Throttling would dominate the latency at a low load. Crashes need some limit, or else the
    survivors would gain the cores of the crashed host.
    """
    if hardware.setup is not Setup.SOFT_QUOTA:
        return set()
    return {*_CPU_BOUND, CRASHES} - on_test_bed(hardware)


def why_left_out(hardware: Hardware) -> dict[str, str]:
    """Return the suites that some hardware cannot run, each with the reason.

    A reason may end with a command, on a line of its own.
    """
    reasons = {}
    if hardware.setup is Setup.SOFT_QUOTA and not hardware.has_test_bed:
        reasons[LINKS] = (
            f"Slow links need Linux, root and iproute2. To test them, run:\n{LINKS_COMMAND}"
        )
    elif not hardware.hosts_apart_max:
        reasons[LINKS] = (
            "The hosts have no dedicated links. That needs one node per host, and another for the "
            "clients."
        )
    elif (link_mbit_s := hardware.link_mbit_s or 0) > hardware.host_cores * _MBIT_S_PER_CORE:
        reasons[LINKS] = f"A host's CPU cannot saturate its {link_mbit_s:,g} Mbit/s link."
    if hardware.has_quota and hardware.setup is Setup.CLUSTER:
        reasons[UNLOADED] = (
            f"The nodes have a CPU quota of {hardware.host_cores:g} cores, so throttling would "
            "dominate the latency."
        )
    return reasons


def _peaks_by_hosts(hardware: Hardware, *, quick: bool) -> dict[str, Any]:
    # Under a quota, a window would hold too few batches of the full size.
    batch_requests = _REQUESTS_PER_SMALL_BATCH // (2 if hardware.has_quota else 1)
    batch_bytes = RunConfig().batch_bytes_max * batch_requests // _REQUESTS_PER_SMALL_BATCH
    counts = hardware.host_counts
    if quick and hardware.has_quota:
        counts = [n for n in counts if n <= PREDICTED_HOSTS or n == hardware.hosts_max]
    # With the clients of 11 hosts, 3 would queue each request for longer than a warm-up.
    cases: dict[str, dict[str, Value]] = {}
    for hosts in counts:
        for label, case in _at_peaks(hosts, _BATCHES_OF_CLIENTS * batch_requests).items():
            if quick and case["protocol"] == "spaxos":
                case["warmup_s"] = _QUICK_SPAXOS_WARMUPS_S[hosts]
            cases[f"{label}, {hosts} hosts"] = case | {"replicas": hosts}
    return {
        "description": "peak throughput vs. hosts, with small requests",
        "base": {
            **_SMALL_REQUESTS,
            **_WITHOUT_TIMEOUTS,
            "pairing": "in_turn",
            "client_actors": hardware.client_actors(hardware.hosts_max),
            "pending_requests_max": _PENDING_BATCHES * batch_requests,
            "window": 16,
            "dissemination_window": 16,
            "batch_bytes_max": batch_bytes,
            "dissemination_batch_bytes_max": batch_bytes,
            # At a peak, batches are full before these delays are over.
            "batch_delay_ms": 200,
            "dissemination_batch_delay_ms": 400,
            "ack_delay_ms": 100,
        },
        "cases": cases,
    }


def _at_peaks(hosts: int, clients_per_host: int) -> dict[str, dict[str, Value]]:
    """Return a case per protocol, with enough clients to saturate it on up to `hosts` hosts."""
    serving_hosts = {"jpaxos": 1, "spaxos": hosts}
    return {
        label: {"protocol": protocol, "clients": clients_per_host * serving_hosts[protocol]}
        for protocol, label in COMPARED.items()
    }


def _peaks_of_links(hardware: Hardware, *, quick: bool) -> dict[str, Any]:
    most_hosts = hardware.hosts_apart_max
    if quick:  # Use the host count of our own result, however many would fit.
        most_hosts = min(most_hosts, PREDICTED_HOSTS)
    request_bytes = large_request_bytes(hardware.link_mbit_s)
    batch_bytes = (_REQUESTS_PER_LARGE_BATCH + 1) * request_bytes  # With room for the headers.
    return {
        "description": "peak throughput vs. hosts, with large requests",
        "base": {
            **_WITHOUT_TIMEOUTS,
            "request_bytes": request_bytes,
            "client_actors": hardware.client_actors(most_hosts),
            **fair_settings(can_pin=not hardware.has_quota),
            "window": _LARGE_BATCHES_IN_FLIGHT,
            "dissemination_window": _LARGE_BATCHES_IN_FLIGHT,
            "batch_bytes_max": batch_bytes,
            "dissemination_batch_bytes_max": batch_bytes,
        },
        "axes": {"replicas": _host_counts(most_hosts, quick=quick)},
        "cases": _at_peaks(most_hosts, _REQUESTS_PER_LARGE_BATCH * _LARGE_BATCHES_IN_FLIGHT),
    }


def _by_clients(*, quick: bool) -> dict[str, Any]:
    loads = _QUICK_CLIENTS if quick else _FULL_CLIENTS
    return {
        "description": "throughput and latency vs. clients",
        "base": {
            **_SMALL_REQUESTS,
            **_WITHOUT_TIMEOUTS,
            "pending_requests_max": _PENDING_BATCHES * _REQUESTS_PER_SMALL_BATCH,
        },
        "axes": {"protocol": _PROTOCOLS, "clients": list(loads)},
    }


def _unloaded(hardware: Hardware, *, quick: bool) -> dict[str, Any]:
    most_hosts = hardware.hosts_max
    if hardware.setup is Setup.SOFT_QUOTA:  # More would only add processes to the shared cores.
        most_hosts = min(most_hosts, PREDICTED_HOSTS)
    # One client per host, with so few requests that they seldom overlap.
    cases = {
        f"n = {hosts}": {"replicas": hosts, "clients": hosts}
        for hosts in _host_counts(most_hosts, quick=quick)
    }
    return {
        "description": "latency at low load",
        "base": {"request_bytes": SMALL_REQUEST_BYTES, "client_actors": 1, "arrival_rate_rps": 100},
        "axes": {"protocol": _PROTOCOLS, "accept_to": ["all", "leader"]},
        "cases": cases,
    }


def _crashes() -> dict[str, Any]:
    return {
        "description": "leader crash and follower crash",
        "base": {
            "request_bytes": SMALL_REQUEST_BYTES,
            "clients": 1000,
            "suspect_timeout_ms": 500,
            "client_timeout_ms": 500,
        },
        "axes": {"protocol": _PROTOCOLS},
        "cases": {
            f"{victim} crashes": {"faults": f"2 kill host {victim}"}
            for victim in ("leader", "follower")
        },
    }


def _host_counts(most: int, *, quick: bool) -> list[int]:
    """Return all host counts up to `most`, or only both ends for a quick measurement."""
    counts = [hosts for hosts in HOST_COUNTS if hosts <= most]
    return sorted({*counts[:1], *counts[-1:]}) if quick else counts
