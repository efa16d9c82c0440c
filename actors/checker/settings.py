"""Draws the settings and the network of a test case."""

import random
from collections.abc import Sequence
from typing import Any

from msgspec.structs import replace

from actors.checker.attacks.reads import LEASE_S
from actors.protocols.config import CrashModel, ReadsFrom, WorkloadConfig
from actors.protocols.log.reads import LEASE_HEARTBEATS
from actors.protocols.registry import PROTOCOLS
from actors.simulation.network import Network

_CRASH_MODELS: dict[str, CrashModel] = {"epoch": "epoch", "full": "full"}
_MANY_OPEN = {"window": 5, "clients": 5, "client_timeout_ms": 20, "accept_to": "leader"}
"""Settings that keep many instances open. Replicas do not learn a decision from each other."""
_SMALL_FRAMES = ("terms", "checkpoints", "skips", "fills", "revokers")


def draw_config(  # noqa: PLR0912 - one branch for each scenario.
    seed: int, protocol: str, replicas: int, scenario: str, rng: random.Random
) -> WorkloadConfig:
    """Draw a configuration with short timeouts, small batches and small windows."""
    suspect_timeout_ms = rng.choice((30, 60, 120))
    config = WorkloadConfig(
        seed=seed,
        protocol=protocol,
        replicas=replicas,
        crash_model=_CRASH_MODELS.get(scenario.removeprefix("plots-"), "crash_stop"),
        accept_to=rng.choice(("all", "leader")),
        service=rng.choice(("kv", "kv", "null")),
        kv_keys=3,
        clients=rng.choice((3, 5, 8)),
        client_actors=rng.choice((1, 2)),
        requests_per_frame_max=rng.choice((0, 0, 1)),
        client_timeout_ms=rng.choice((40, 80, 200)),
        pending_requests_max=rng.choice((1, 4, 65536)),
        window=rng.choice((1, 2, 5)),
        batch_bytes_max=rng.choice((20, 90, 65507)),
        batch_delay_ms=rng.choice((0, 0, 2)),
        dissemination_batch_bytes_max=rng.choice((50, 200, 65507)),
        dissemination_batch_delay_ms=rng.choice((0, 0, 2)),
        dissemination_window=rng.choice((1, 2, 8)),
        execution_backlog_max=rng.choice((1, 4, 128)),
        ack_delay_ms=rng.choice((0, 0, 5)),
        heartbeat_interval_ms=suspect_timeout_ms / 2,
        suspect_timeout_ms=suspect_timeout_ms,
        retransmit_timeout_ms=rng.choice((20, 50)),
        catch_up_delay_ms=rng.choice((5, 20, 50)),
        fetch_delay_ms=rng.choice((5, 20, 50)),
        retained_log_bytes_max=rng.choice((1, 2000, 1 << 20)),
        journal_bytes_max=rng.choice((500, 5000, 1 << 20)),
    )
    # These scenarios override drawn settings, so that the draws of older ones stay the same.
    changes: dict[str, Any] = {}
    reads_from = PROTOCOLS.find(protocol).reads_from
    match scenario:
        case "snapshots":
            changes = {
                "accept_to": "leader",
                "retained_log_bytes_max": 1,
                "frame_bytes_max": rng.choice((1000, config.frame_bytes_max)),
                "batch_bytes_max": 20,
                "dissemination_batch_bytes_max": 50,
                "client_timeout_ms": 40,
                "catch_up_delay_ms": 5,
                "suspect_timeout_ms": 200,
                "heartbeat_interval_ms": 100,
            }
        case "forgotten":
            changes = {
                "crash_model": rng.choice(("epoch", "full")),
                "retained_log_bytes_max": 1 << 20,
                "catch_up_delay_ms": 5,
                "suspect_timeout_ms": 120,
                "heartbeat_interval_ms": 15,
            }
        case "tight":
            changes = {
                "crash_model": rng.choice(("crash_stop", "epoch", "full")),
                "pending_requests_max": rng.choice((1, 4, 65536)),
                "window": rng.choice((2, 5)),
                "batch_bytes_max": rng.choice((20, 90)),
                "dissemination_batch_bytes_max": rng.choice((50, 200)),
                "frame_bytes_max": rng.choice((600, 600, 1000)),
                # The log must last until all chunks of a snapshot have arrived.
                "retained_log_bytes_max": 1 << 20,
            }
        case "outages" | "links" | "idle":
            changes = {
                "crash_model": "crash_stop",
                "clients": 3,
                "client_actors": 1,
                "client_timeout_ms": 2000,
                "suspect_timeout_ms": 1000,
                "heartbeat_interval_ms": 500,
                # Less than a message takes, or more.
                "retransmit_timeout_ms": rng.choice((50, 500)),
                "catch_up_delay_ms": 100,
                "fetch_delay_ms": 100,
                **(_draw_groups(protocol, replicas, rng) if scenario == "idle" else {}),
            }
        case "plots-restarts":
            changes = {
                "crash_model": rng.choice(("epoch", "full", "full")),
                "window": 5,
                "clients": 5,
                "batch_bytes_max": 20,
                "dissemination_batch_bytes_max": 50,
                "dissemination_window": 1,
                "journal_bytes_max": rng.choice((1, 1, 500)),
                "retransmit_timeout_ms": 50,
                "catch_up_delay_ms": 5,
                "suspect_timeout_ms": 120,
                "heartbeat_interval_ms": 60,
                # These reads need no leader.
                **_reads(0.2, [each for each in reads_from if each != "leader"], rng),
            }
        case "rivals":
            changes = _MANY_OPEN | {
                "requests_per_frame_max": 1,  # Otherwise leaders propose the same batches.
                "suspect_timeout_ms": 120,
            }
        case "unsynced" | "promises":
            changes = _MANY_OPEN | {
                "crash_model": "full" if scenario == "unsynced" else "epoch",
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
        case "split-votes":
            changes = {
                "crash_model": "full",
                "suspect_timeout_ms": 120,
                "retransmit_timeout_ms": 20,
            }
        case _ if scenario in _SMALL_FRAMES:
            changes = _MANY_OPEN | {
                "crash_model": "crash_stop" if scenario in ("terms", "revokers") else "full",
                "journal_bytes_max": 1 if scenario == "checkpoints" else 1 << 20,
                "batch_bytes_max": 20,
                "frame_bytes_max": 600,  # A promise to a revoker then holds three values.
                "retained_log_bytes_max": 1 << 20,
                "catch_up_delay_ms": 5,
                "suspect_timeout_ms": 200,
            }
        case "groups" | "groups-restarts":
            restarts = scenario == "groups-restarts"
            changes = {
                **_draw_groups(protocol, replicas, rng),
                "crash_model": rng.choice(("epoch", "full", "full")) if restarts else "crash_stop",
                "service": rng.choice(("kv", "kv", "kv", "null")),
                "kv_keys": 8,
                "journal_bytes_max": rng.choice((500, 2000, 1 << 20)),
            }
            if changes["service"] == "kv":
                changes["reads_from"] = rng.choice(("log", *reads_from))
        case "plots-reads":
            changes = {
                "crash_model": rng.choice(("crash_stop", "epoch", "full")),
                **_reads(rng.choice((0.5, 0.95, 0.95)), reads_from[1:], rng),
                "accept_to": rng.choice(("all", "leader", "leader")),
                "window": 5,
                "clients": 8,
                "client_actors": 2,
                "client_timeout_ms": 20,
                "catch_up_delay_ms": 5,
                "suspect_timeout_ms": 150,
                "heartbeat_interval_ms": LEASE_S * 1e3 / LEASE_HEARTBEATS,
            }
        case "reads":
            changes = {
                **_reads(rng.choice((0.5, 0.9, 0.98)), reads_from[1:], rng),
                "crash_model": rng.choice(("crash_stop", "epoch", "full")),
                "client_actors": 2,
                "client_timeout_ms": 40,
                "suspect_timeout_ms": 200,
                "heartbeat_interval_ms": rng.choice((50, 100)),
                # An instance that its leader has given up stays in the log until the next write.
                "retained_log_bytes_max": rng.choice((2000, 1 << 20)),
                "journal_bytes_max": rng.choice((1, 500, 1 << 20)),
            }
    return replace(config, **changes)


def _draw_groups(protocol: str, replicas: int, rng: random.Random) -> dict[str, int]:
    """Draw groups on all hosts, or on three each. A protocol that cannot form them has one."""
    if not PROTOCOLS.find(protocol).can_form_groups:
        return {}
    size = rng.choice((3, replicas))
    return {"groups": max(2, replicas - size + 1) + rng.randrange(3), "group_replicas": size}


def draw_network(scenario: str, rng: random.Random) -> Network:
    """Draw a network. With long delays, messages often overtake each other."""
    if scenario in ("outages", "links"):
        return Network(rng.choice((0.0001, 0.2)), delay_max_s=0.2, back_pressure=False)
    if scenario in ("plots-reads", "rivals", "unsynced", "promises", "idle", *_SMALL_FRAMES):
        # Their faults need times that they can rely on.
        return Network(delay_max_s=0.006, in_order=0.5, back_pressure=False)
    is_bad = scenario == "network" or (scenario != "none" and rng.random() < 0.3)
    return Network(
        delay_max_s=rng.choice((0.002, 0.005, 0.010)),
        delay_shape=rng.choice(("uniform", "exponential", "long_tailed")),
        loss=rng.choice((0.02, 0.1)) if is_bad else 0.0,
        duplication=rng.choice((0.0, 0.1)) if is_bad else 0.0,
        reordering=rng.choice((0.0, 0.1)) if is_bad else 0.0,
        in_order=rng.choice((0.0, 0.5, 1.0)),
        delivery_after_restart=rng.choice((0.0, 0.3)),
        coalesced_delivery=rng.choice((0.0, 0.3)),
        back_pressure=scenario == "tight",
    )


def _reads(fraction: float, paths: Sequence[ReadsFrom], rng: random.Random) -> dict[str, Any]:
    """Draw how the reads of a single key are answered. Without `paths`, they use the log."""
    reads_from = rng.choice(paths or ("log",))
    return {"service": "kv", "kv_keys": 1, "kv_get_fraction": fraction, "reads_from": reads_from}
