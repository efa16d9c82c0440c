"""Draws the settings and the network of a case of the checker.

`draw_config` begins with the usual settings. The scenario of the case then overrides some of them,
often with one of the named sets below. Last come the optional features that the scenario leaves
open. The names are fields of `CaseConfig`. A tuple means that one of its values is drawn, and
costs one random draw. So adding a tuple, or moving one, changes the case of every seed.

The values are extremes rather than realistic: a size of 1 or 20 bytes makes a limit apply at once,
and 65507, 65536 or `1 << 20` means that a short run does not reach it.
"""

import random
from collections.abc import Callable, Mapping
from typing import Any

from msgspec.structs import replace

from actors.protocols.config import ReadsFrom, WorkloadConfig
from actors.protocols.log.log import ENTRY_BYTES
from actors.protocols.registry import PROTOCOLS
from actors.simulation.network import Network

Settings = Mapping[str, Any]
"""Settings in the order in which they are drawn.

Each setting has one of three forms:

- A value.
- A tuple, from which one value is drawn. A value that is repeated in it is more likely.
- A function that takes the settings drawn so far, and returns a value or a tuple.
"""


class CaseConfig(WorkloadConfig, frozen=True, kw_only=True):
    """The settings of a case. Limits that are fixed in all other runs are settings here."""

    copy_bytes_negligible: int = WorkloadConfig().copy_bytes_negligible
    fetch_batches_max: int = WorkloadConfig().fetch_batches_max


_BATCHES_PER_FRAME = 3
"""A frame must have room for this many full batches."""

_USUAL: Settings = {
    "suspect_timeout_ms": (30, 60, 120),
    "heartbeat_interval_ms": lambda config: config.suspect_timeout_ms / 2,
    "accept_to": ("all", "leader"),
    "service": ("kv", "kv", "null"),
    "kv_keys": 3,
    "clients": (3, 5, 8),
    "client_actors": (1, 2),
    "requests_per_frame_max": (0, 0, 1),
    "client_timeout_ms": (40, 80, 200),
    "pending_requests_max": (1, 4, 65536),
    "window": (1, 2, 5),
    "batch_bytes_max": (20, 90, 65507),
    "batch_delay_ms": (0, 0, 2),
    "dissemination_batch_bytes_max": (50, 200, 65507),
    "dissemination_batch_delay_ms": (0, 0, 2),
    "dissemination_window": (1, 2, 8),
    "execution_backlog_max": (1, 4, 128),
    "ack_delay_ms": (0, 0, 5),
    "retransmit_timeout_ms": (20, 50),
    "catch_up_delay_ms": (5, 20, 50),
    "fetch_delay_ms": (5, 20, 50),
    "retained_log_bytes_max": (1, 2000, 1 << 20),
    "journal_bytes_max": (500, 5000, 1 << 20),
}
"""The settings of every case. Timeouts and limits are small, so that a short run reaches them."""

_OPTIONAL: Settings = {
    "crash_model": ("crash_stop", "crash_stop", "epoch", "full"),
    "lagging_replicas": ("leave_behind", "wait"),
    "reads_from": lambda config: _any_reads(config) if config.service == "kv" else "log",
    "frame_bytes_max": lambda config: _holding_batches(config, 1000, 3000, 16 << 20),
    "regions": ("", "", "", "aws-2021"),
}
"""The features that every scenario draws, unless it sets them itself.

Groups are not among them, because attacks and the playground follow a single log.
"""

NO_OPTIONAL_FEATURES = {name: getattr(WorkloadConfig(), name) for name in _OPTIONAL}

CRASH_MODELS = ("crash_stop", "epoch", "full")

MANY_OPEN = {"window": 5, "clients": 5, "client_timeout_ms": 20, "accept_to": "leader"}
"""Settings that keep many instances open. Followers learn of decisions only from the leader."""

LONG_TIMEOUTS = {
    "clients": 3,
    "client_actors": 1,
    "client_timeout_ms": 2000,
    "suspect_timeout_ms": 1000,
    "heartbeat_interval_ms": 500,
    "retransmit_timeout_ms": (50, 500),  # Less than a message takes, or more.
    "catch_up_delay_ms": 100,
    "fetch_delay_ms": 100,
}
"""Settings for cases that last for many seconds of virtual time, as on a `wide_network`."""

STABLE_VIEWS = MANY_OPEN | {
    "client_actors": 2,
    "batch_bytes_max": 65507,
    "retained_log_bytes_max": 1 << 20,
    "journal_bytes_max": 1 << 20,  # A checkpoint would sync the decisions.
    "retransmit_timeout_ms": 20,
    "catch_up_delay_ms": 5,
    "fetch_delay_ms": 5,
    "suspect_timeout_ms": 400,  # Only the attack changes the view.
    "heartbeat_interval_ms": 15,
}
"""Settings for long attacks, which no timeout, snapshot or checkpoint may disturb."""

SMALL_FRAMES = MANY_OPEN | {
    "journal_bytes_max": 1 << 20,
    "batch_bytes_max": 20,
    "frame_bytes_max": 600,  # A promise of Mencius then holds only three values.
    "retained_log_bytes_max": 1 << 20,
    "catch_up_delay_ms": 5,
    "suspect_timeout_ms": 200,
}
"""Settings with which the open instances do not all fit one message."""

MANY_INSTANCES = STABLE_VIEWS | {
    "clients": 8,
    "requests_per_frame_max": 1,
    "batch_bytes_max": 20,
    "batch_delay_ms": 0,
    "dissemination_batch_bytes_max": 50,
    "dissemination_window": 8,
    "pending_requests_max": 65536,
}
"""Settings that give each request an instance of its own, so that the window is often full."""

STEADY_LOAD = {
    "clients": 2,
    "client_timeout_ms": 80,
    "pending_requests_max": 65536,
    "window": 5,
    "batch_bytes_max": 20,
    "retransmit_timeout_ms": 20,
    "catch_up_delay_ms": 20,
    "fetch_delay_ms": 20,
    "suspect_timeout_ms": 200,
    "heartbeat_interval_ms": 50,
    "retained_log_bytes_max": 1 << 20,
}
"""Settings for faults that last for several timeouts on a `steady_network`.

A timeout lasts for only about ten round trips there, so the case still has few requests.
"""

LONG_SNAPSHOTS = STEADY_LOAD | {
    "clients": 3,
    "request_bytes": 200,
    "frame_bytes_max": 3000,
    "retained_log_bytes_max": 1000,
}
"""Settings with which a replica soon needs a snapshot, and that has many chunks."""

LOW_LIMITS = MANY_INSTANCES | {
    "clients": 5,
    "client_actors": 1,
    "client_timeout_ms": 40,
    "accept_to": ("all", "leader"),
    "window": 2,
    "dissemination_window": 1,
    "execution_backlog_max": 4,
    "frame_bytes_max": 1500,
    "retained_log_bytes_max": 1000,
    "suspect_timeout_ms": 60,
    "heartbeat_interval_ms": 30,
}
"""Settings with which a hundred requests are far more than any node may hold."""

FULL_BACKLOGS = LOW_LIMITS | {
    "pending_requests_max": (1, 65536),
    "journal_bytes_max": (500, 1 << 20),
    "retained_log_bytes_max": 4000,  # A snapshot would empty the backlog.
    "heartbeat_interval_ms": 10,  # Only heartbeats tell a recovering replica of decisions.
}
"""Settings with which a replica that lacks a batch follows the log until it reaches its limits."""

SHRUNK_LIMITS: Settings = {
    **STEADY_LOAD,
    "clients": 3,
    "crash_model": (*CRASH_MODELS, "full"),
    "lagging_replicas": ("leave_behind",) * 4 + ("wait",),  # A leader that waits fills no limit.
    "frame_bytes_max": 3000,
    "request_bytes": 200,
    "dissemination_batch_bytes_max": 50,
    "retained_log_bytes_max": (1, 1500, 3000, 9000),
    "queue_bytes_max": lambda config: (_queue_for_bursts(config), config.queue_bytes_max),
    "journal_bytes_max": (500, 3000),
    "copy_bytes_negligible": 0,
    "fetch_batches_max": (2, 64),
}
"""Settings with which a lag of a few timeouts reaches every limit on catching up."""

LARGE_BATCHES: Settings = {
    **SHRUNK_LIMITS,
    "request_bytes": (400, 900, 900),
    "retained_log_bytes_max": (1, 1500, 3000, 6000),
    "batch_bytes_max": (20, 90),
    # A full replica still takes this many batches, so high values would hide that it is full.
    "execution_backlog_max": (4, 4, 16),
    "dissemination_window": (1, 1, 2),
    "reads_from": "log",
    "kv_get_fraction": (0.0, 0.0, 0.5),
    "kv_writes": "put",  # A compare-and-set has two values, so three would not fit a frame.
}
"""Settings with which payloads reach their limits before their ids do."""

MIXED_BATCHES: Settings = {
    **SHRUNK_LIMITS,
    "frame_bytes_max": 12_000,
    "request_bytes": 3900,
    "retained_log_bytes_max": 1 << 20,
    "service": "kv",
    "reads_from": "log",
    "kv_get_fraction": 0.5,
    "kv_writes": "put",
    "fetch_batches_max": (2, 64, 64),
}
"""Settings with which the batches of one query can exceed a frame.

A query asks for as many as would fit a response if they were like the latest one: here a read.
"""

ONE_KEY = {"service": "kv", "kv_keys": 1}
"""Settings with which all requests conflict, so that a stale read shows."""

MANY_KEYS = {
    "service": ("kv", "kv", "kv", "null"),
    "kv_keys": 8,
    "journal_bytes_max": (500, 2000, 1 << 20),
    "reads_from": lambda config: _any_reads(config) if config.service == "kv" else "log",
}
"""Settings with enough keys to give several groups some."""

BACKPRESSURE = {"clients": 8, "pending_requests_max": (1, 1, 2, 65536)}
"""Settings with which a host usually reaches its limit of pending requests."""

GROUPS = {
    "group_replicas": lambda config: (3, config.replicas) if _can_form_groups(config) else 0,
    "groups": lambda config: _group_counts(config) if config.group_replicas else 1,
}
"""Settings for several groups, each on three hosts or on all, if the protocol can form groups."""

TWO_GROUPS = {"groups": lambda config: 2 if _can_form_groups(config) else 1}
"""Settings for two groups on all hosts, if the protocol can form groups."""

SWARM: Settings = {
    "crash_model": CRASH_MODELS,
    "suspect_timeout_ms": (30, 60, 120, 400),
    "heartbeat_interval_ms": lambda config: (15, config.suspect_timeout_ms / 2),
    "client_timeout_ms": (20, 40, 80, 200),
    "frame_bytes_max": (1000, 3000, 16 << 20),
    "batch_bytes_max": lambda config: _fitting_a_frame(config, 20, 90, 65507),
    "dissemination_batch_bytes_max": lambda config: _fitting_a_frame(config, 50, 200, 65507),
    "journal_bytes_max": (1, 500, 5000, 1 << 20),
    "kv_keys": (1, 3, 8),
    "kv_get_fraction": (0.0, 0.5, 0.95),
    "reads_from": lambda config: _any_reads(config) if config.service == "kv" else "log",
    "regions": ("", "aws-2021"),
    "lagging_replicas": ("leave_behind", "wait", "wait"),
    "group_replicas": lambda config: (0, 0, 3, config.replicas) if _can_form_groups(config) else 0,
    "groups": GROUPS["groups"],
}
"""Settings of which each is drawn independently of the others, as far as they are valid."""


def draw_config(
    seed: int, protocol: str, replicas: int, changes: Settings, rng: random.Random
) -> WorkloadConfig:
    """Draw the usual settings, `changes`, and the optional features that the protocol supports."""
    declaration = PROTOCOLS.find(protocol)
    # The seeds cycle through the variants of the protocol, such as Raft's rules of election.
    options = declaration.checked_options[seed % len(declaration.checked_options)]
    config = CaseConfig(seed=seed, protocol=protocol, protocol_options=options, replicas=replicas)
    for name, setting in (*_USUAL.items(), *changes.items()):
        config = replace(config, **{name: _draw_value(setting, config, rng)})
    # A separate stream, so that a new optional feature changes no case's network or faults.
    optional_rng = random.Random(f"{seed} {protocol} {replicas} {[*changes]}")  # noqa: S311 - reproducible by design.
    for name, setting in _OPTIONAL.items():
        if name not in changes:
            config = replace(config, **{name: _draw_value(setting, config, optional_rng)})
    if config.crash_model not in declaration.crash_models:
        config = replace(config, crash_model=declaration.strongest_crash_model)
    return config


def _draw_value(setting: object, config: WorkloadConfig, rng: random.Random) -> object:
    """Return the value of a setting in any of its three forms. `config` has the earlier ones."""
    if callable(setting):
        setting = setting(config)
    if isinstance(setting, tuple):
        return rng.choice(setting)
    return setting


def _fitting_a_frame(config: WorkloadConfig, *sizes_bytes: int) -> tuple[int, ...]:
    return tuple(
        size for size in sizes_bytes if _BATCHES_PER_FRAME * size <= config.frame_bytes_max
    )


def _holding_batches(config: WorkloadConfig, *frames_bytes: int) -> tuple[int, ...]:
    batch_bytes = max(config.batch_bytes_max, config.dissemination_batch_bytes_max)
    return tuple(size for size in frames_bytes if _BATCHES_PER_FRAME * batch_bytes <= size)


def _queue_for_bursts(config: WorkloadConfig) -> int:
    """Return a send queue whose longest burst holds one request of each client.

    A request takes at least two round trips. So the writes take at most half of what a transfer
    achieves, which is what `retention` requires.
    """
    return 2 * config.clients * (config.request_bytes + ENTRY_BYTES)


def _can_form_groups(config: WorkloadConfig) -> bool:
    return PROTOCOLS.find(config.protocol).can_form_groups


def _group_counts(config: WorkloadConfig) -> tuple[int, ...]:
    """Return the three smallest numbers of groups that use every host, from 2 on."""
    # Each group starts one host further, so g groups use `group_replicas` + g - 1 hosts.
    fewest = max(2, config.replicas - config.group_replicas + 1)
    return fewest, fewest + 1, fewest + 2


def _supported_reads(config: WorkloadConfig) -> tuple[ReadsFrom, ...]:
    return PROTOCOLS.find(config.protocol).reads_from


def _any_reads(config: WorkloadConfig) -> tuple[ReadsFrom, ...]:
    """Return the values of `reads_from` that the protocol supports, with the log more likely."""
    return "log", *_supported_reads(config)


def reads_except(unwanted: ReadsFrom) -> Callable[[WorkloadConfig], tuple[ReadsFrom, ...]]:
    """Return a setting that draws any supported value of `reads_from` but the `unwanted` one.

    If a protocol supports no other value, its reads go through the log.
    """

    def choices(config: WorkloadConfig) -> tuple[ReadsFrom, ...]:
        others = tuple(value for value in _supported_reads(config) if value != unwanted)
        return others or ("log",)

    return choices


def regions_in_turn(config: WorkloadConfig) -> str:
    """Return regions for every other seed. They change routes and grids, but delay no message."""
    return "aws-2021" if config.seed % 2 else ""


# --- Networks -----------------------------------------------------------------------------------


def wide_network(rng: random.Random) -> Network:
    """Draw a network whose messages take up to 0.2 s."""
    return Network(delay_min_s=rng.choice((0.0001, 0.2)), delay_max_s=0.2, back_pressure=False)


def timely_network(_: random.Random) -> Network:
    """Return a network for attacks that rely on how long messages take."""
    return Network(delay_max_s=0.006, in_order=0.5, back_pressure=False)


def steady_network(_: random.Random) -> Network:
    """Return a network on which a replica that has caught up never misses a message."""
    return Network(delay_min_s=0.008, delay_max_s=0.012, in_order=1.0, back_pressure=False)


def unreliable_network(rng: random.Random) -> Network:
    """Draw a network that loses, duplicates and reorders the chunks of a burst."""
    loss = rng.choice((0.1, 0.2))
    return Network(0.004, 0.012, loss=loss, duplication=0.05, reordering=0.1, back_pressure=False)


def backpressure_network(rng: random.Random) -> Network:
    """Draw any network. Requests wait in it while their host does not read from clients.

    A host often reads several requests at once. Otherwise only one group could reach its limit.
    """
    network = any_network(rng, back_pressure=True)
    network.coalesced_delivery = rng.choice((0.0, 0.5, 0.5, 0.5))
    return network


def swarm_network(rng: random.Random) -> Network:
    """Draw any network, with or without backpressure. Late messages may all survive a restart."""
    network = any_network(rng, back_pressure=rng.random() < 0.3)
    network.delivery_after_restart = rng.choice((0.0, 0.3, 1.0))
    return network


def any_network(
    rng: random.Random, *, is_lossy: bool | None = None, back_pressure: bool = False
) -> Network:
    """Draw a network in which messages often overtake each other.

    A lossy one also loses and duplicates them. Unless `is_lossy` is given, 30% are lossy.
    """
    if is_lossy is None:
        is_lossy = rng.random() < 0.3
    return Network(
        delay_max_s=rng.choice((0.002, 0.005, 0.010)),
        delay_shape=rng.choice(("uniform", "exponential", "long_tailed")),
        loss=rng.choice((0.02, 0.1)) if is_lossy else 0.0,
        duplication=rng.choice((0.0, 0.1)) if is_lossy else 0.0,
        reordering=rng.choice((0.0, 0.1)) if is_lossy else 0.0,
        in_order=rng.choice((0.0, 0.5, 1.0)),
        delivery_after_restart=rng.choice((0.0, 0.3)),
        coalesced_delivery=rng.choice((0.0, 0.3)),
        back_pressure=back_pressure,
    )
