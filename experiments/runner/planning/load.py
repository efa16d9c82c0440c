"""Predicts the throughput and the latency of a run whose settings are all given."""

import math
from functools import cache
from typing import NamedTuple

from actors.protocols.config import HostLimits, WorkloadConfig
from actors.protocols.registry import PROTOCOLS
from actors.protocols.traits import Trait
from actors.services.registry import SERVICES
from experiments.model.capacity import Capacity, capacity, open_batches
from experiments.runner.planning import margins
from experiments.runner.planning.path import leader_round_trips_s, request_path, sync_s
from experiments.suite.run_config import WINDOWS, RunConfig, settings_with

_CAPACITY_SETTINGS = (*HostLimits.__struct_fields__, *settings_with(Trait.CAPACITY))
"""The settings that change the capacity most. Runs that agree on them share one computation."""

_cached_capacity = cache(capacity)


class Load(NamedTuple):
    """The expected throughput and latency of a run."""

    rate_rps: float
    latency_s: float
    utilization: float
    """The throughput as a share of the capacity."""


def expected_load(config: RunConfig) -> Load:
    """Return the highest load that the clients, their rate, the window and the capacity allow."""
    path = request_path(config)
    _, to_quorum_s = leader_round_trips_s(config)
    latency_s = typical_latency_s(config)
    windows = {key: getattr(config, key) for key in WINDOWS}
    capacity_rps = capacity_of(config, **windows).throughput_rps
    limits_rps = [config.clients / latency_s, config.arrival_rate_rps or math.inf, capacity_rps]
    requests_per_batch, open_batches_max = open_batches(config)
    open_s = path.in_window.plus(margins.UNDER_LOAD).seconds(to_quorum_s, sync_s(config))
    if requests_per_batch > 0 and open_s:  # Otherwise no request waits for a window.
        limits_rps.append(requests_per_batch * open_batches_max / open_s)
    rate_rps = min(limits_rps)
    are_all_clients_waiting = rate_rps != config.arrival_rate_rps
    if are_all_clients_waiting:  # Then Little's law applies.
        latency_s = config.clients / rate_rps
    return Load(rate_rps, latency_s, rate_rps / capacity_rps)


def typical_latency_s(config: RunConfig) -> float:
    """Return the time that a request of an average client spends on round trips and syncs."""
    to_clients_s, to_quorum_s = leader_round_trips_s(config)
    in_hosts = request_path(config).in_hosts.plus(margins.UNDER_LOAD)
    return to_clients_s + in_hosts.seconds(to_quorum_s, sync_s(config))


def capacity_of(config: RunConfig, **changes: int) -> Capacity:
    """Return the computed capacity, with the defaults in place of a user's code and trace.

    A user's code may fail or take long. That should happen in the run, and not in this estimate.
    """
    settings = {key: getattr(config, key) for key in _CAPACITY_SETTINGS}
    if config.protocol in PROTOCOLS.built_in():
        settings["protocol"] = config.protocol
        settings["protocol_options"] = config.protocol_options
    if config.service in SERVICES.built_in():
        settings["service"] = config.service
        settings["reads_from"] = config.reads_from
    settings.update(changes)
    return _cached_capacity(WorkloadConfig(**settings))


def spare_clients(rate_rps: float, latency_s: float) -> float:
    """Return enough clients that no request waits for a free one, unless long queues form."""
    return rate_rps * max(margins.SPARE_CLIENTS_S, margins.SPARE_CLIENTS_LATENCIES * latency_s)
