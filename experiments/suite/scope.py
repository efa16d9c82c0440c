"""Decides which runs a setting affects, from the `Needs` that its field declares.

The answer errs on the side of an effect: a user's protocol, system or service may read any setting.
None of them is imported here, so stored results can be checked, too.
"""

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import NamedTuple

from msgspec.structs import replace

from actors.protocols.registry import PROTOCOLS, Protocol
from actors.protocols.traits import Needs
from actors.services.registry import SERVICES
from actors.systems.registry import SYSTEMS
from experiments.suite.definition import Suite
from experiments.suite.derived import FOLLOWERS
from experiments.suite.run_config import DECLARED, RunConfig


class _Condition(NamedTuple):
    """The test of one of `Needs`, given a run and the name of the setting."""

    where: str
    """Completes "applies only"."""
    holds: Callable[[RunConfig, str], object]


def _of_protocol(has: Callable[[Protocol], bool]) -> Callable[[RunConfig, str], bool]:
    """Return the test of a protocol's property. An external system lists its settings instead."""

    def holds(config: RunConfig, key: str) -> bool:
        if protocol := PROTOCOLS.built_in().get(config.protocol):
            return has(protocol)
        system = SYSTEMS.built_in().get(config.protocol)
        return system is None or key in system.settings

    return holds


_disseminates = _of_protocol(lambda protocol: protocol.orders_ids)


def _has_own_hosts(config: RunConfig, _key: str) -> bool:
    if config.reads_from == "any_replica":
        return config.group_count == 1
    if protocol := PROTOCOLS.built_in().get(config.protocol):
        return protocol.clients_go_to == "nearest"
    system = SYSTEMS.built_in().get(config.protocol)
    return system is None or system.spreads_clients


def _has_own_service(config: RunConfig) -> bool:
    return config.service not in SERVICES.built_in()


_CONDITIONS: Mapping[Needs, _Condition] = {
    Needs.RAY: _Condition("on Ray", lambda run, _: run.backend != "simulation"),
    Needs.MODELLED_HOSTS: _Condition("to modelled hosts", lambda run, _: run.is_modelled),
    Needs.LIMITED_HOSTS: _Condition(
        "with a modelled link or CPU",
        lambda run, _: run.egress_mbit_s or run.ingress_mbit_s or run.models_cpu,
    ),
    Needs.MODELLED_CPU: _Condition(
        "with a modelled CPU (such as profile = srds12)", lambda run, _: run.models_cpu
    ),
    Needs.EXECUTION_ON_CORES: _Condition(
        "with cpu_us_per_executed_request and several modelled_cores",
        lambda run, _: run.cpu_us_per_executed_request and run.modelled_cores > 1,
    ),
    Needs.NODES: _Condition("to Paxoscope's own protocols", _of_protocol(lambda _: True)),
    Needs.REPLICATION: _Condition(
        "to replicated protocols", _of_protocol(lambda protocol: protocol.is_replicated)
    ),
    Needs.BATCHES: _Condition(
        "to protocols that batch requests",
        _of_protocol(lambda protocol: protocol.is_replicated and protocol.batches_requests),
    ),
    Needs.DISSEMINATION: _Condition(
        "to protocols that disseminate (such as spaxos)", _disseminates
    ),
    Needs.BACKLOG_LIMIT: _Condition(
        "with dissemination, lagging_replicas = wait, or execution on one of several cores",
        lambda run, key: (
            _disseminates(run, key) or run.lagging_replicas == "wait" or run.has_execution_threads
        ),
    ),
    Needs.PEERS: _Condition("with several hosts", lambda run, _: run.replicas > 1),
    Needs.JOURNAL: _Condition(
        "with a crash_model other than crash_stop", lambda run, _: run.crash_model != "crash_stop"
    ),
    Needs.GROUPS: _Condition("with several groups", lambda run, _: run.group_count > 1),
    Needs.OWN_HOSTS: _Condition("if clients choose their host (as in spaxos)", _has_own_hosts),
    Needs.OPEN_LOOP: _Condition("to open loops", lambda run, _: run.arrival_rate_rps),
    Needs.RANDOM_KEYS: _Condition(
        "with service = kv and no trace",
        lambda run, _: (run.service == "kv" and not run.kv_trace) or _has_own_service(run),
    ),
    Needs.SKEW: _Condition(
        "with kv_zipf_skew",
        lambda run, _: run.kv_zipf_skew or run.kv_popular_keys == "latest" or _has_own_service(run),
    ),
}


def where_it_applies(key: str) -> list[str]:
    """Return the conditions of a setting, each of which completes "applies only"."""
    return [_CONDITIONS[need].where for need in DECLARED[key].needs]


def applies(key: str, config: RunConfig) -> bool:
    """Return whether a run reads a setting."""
    return not _unmet_needs(key, config) and not _is_ignored(key, config)


def affects(key: str, points: Sequence[RunConfig]) -> bool:
    """Return whether a setting affects any of some points, directly or through its follower."""
    keys = [key]
    if (follower := FOLLOWERS.get(key)) and all(
        getattr(point, follower) == getattr(point, key) for point in points
    ):
        keys.append(follower)
    return any(applies(each, point) for each in keys for point in points)


def idle_axes(suite: Suite) -> Iterator[tuple[str, str]]:
    """Yield each axis of a suite that affects no point, with the reason and the remedy."""
    keys = [key for key, axis in suite.axes.items() if len(axis) > 1 and DECLARED[key].needs]
    if not keys:
        return
    points = list(suite.points())
    if suite.load:  # It measures each point with an open loop, too.
        points = [replace(point, arrival_rate_rps=1.0) for point in points]
    for key in keys:
        swept = [point for point in points if key not in suite.cases.get(point.case, {})]
        if swept and not affects(key, swept):
            yield key, f"has no effect, because {why_not(key, swept[0])}; {remedy(key, swept[0])}"


def why_not(key: str, config: RunConfig) -> str:
    """Return a clause that says why a setting does not affect a run."""
    unmet = list(_unmet_needs(key, config))
    if unmet and config.protocol not in SYSTEMS.built_in():
        return f"it applies only {_CONDITIONS[unmet[0]].where}"
    if key in FOLLOWERS and applies(FOLLOWERS[key], config) and not unmet:
        return f"{config.protocol} uses {FOLLOWERS[key]}, which has a value of its own"
    return f"{config.protocol} does not use it"


def remedy(key: str, config: RunConfig) -> str:
    """Return a clause that names the setting that was probably meant, if there is one."""
    meant = DECLARED[key].mistaken_for
    # The other setting is no help on another backend, or if the run lacks the same for it.
    if meant and not _unmet_needs(meant, config) & (Needs.RAY | _unmet_needs(key, config)):
        return f"did you mean {meant}?"
    return "leave it out."


def _unmet_needs(key: str, config: RunConfig) -> Needs:
    unmet = Needs.NOTHING
    for need in DECLARED[key].needs:
        if not _CONDITIONS[need].holds(config, key):
            unmet |= need
    return unmet


def _is_ignored(key: str, config: RunConfig) -> bool:
    protocol = PROTOCOLS.built_in().get(config.protocol)
    return protocol is not None and key in protocol.ignores
