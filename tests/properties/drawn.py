"""Draws the settings for property-based tests, and simulates them in this process.

The hosts are slow, so that a run has few requests and takes a fraction of a second.
"""

import math
import random
from functools import partial
from itertools import product
from pathlib import Path
from typing import Any

from msgspec.inspect import LiteralType

from actors.protocols.registry import PROTOCOLS, replicated_protocols
from experiments.model.capacity import capacity
from experiments.runner.execution import execute
from experiments.runner.run_rows import row_of
from experiments.runner.simulated.simulated_backend import simulate, simulate_with_cause
from experiments.runner.suite_plan import pending_runs
from experiments.storage import store
from experiments.storage.journal import Row
from experiments.storage.store import ResultsWriter
from experiments.suite import Suite, parse, run_of
from experiments.suite.run_config import BIN_S, KINDS, RunConfig, Value, conflicts, in_range
from paxoscope._results import Results
from tests.support.fake_backend import FakeBackend
from tests.support.fixed_runs import run_all
from tests.support.simulated import point

Settings = dict[str, Any]

SUITE = Suite(name="laws")

PATIENT = {
    "retransmit_timeout_ms": 10_000,
    "catch_up_delay_ms": 10_000,
    "fetch_delay_ms": 10_000,
    "suspect_timeout_ms": 20_000,
    "client_timeout_ms": 40_000,
}
"""Timeouts that no queue reaches."""

REGIONS = "a b 20, a c 60, b c 50"

FAULTS = (
    "0.2 kill host 0",
    "0.2 pause host 0",
    "0.2 kill host 1",
    "0.2 cut host leader; +0.5 heal",
    "0.2 suspect replica follower",
    "0.1..0.3 pause host 1",
    "0 slow host 1 by 20ms",
    "0.2 pause host 0; 0.2 pause host 1",
)

_TEXTS = {
    "profile": ("tcp-10mbit",),
    "disk": ("ssd",),
    "protocol": ("raft", "spaxos"),
    "protocol_options": ("timeout_spread=0.3",),
    "service": ("kv", "null"),
    "regions": (REGIONS, "a b 30, a c 60, b c 50"),
    "workload": ("ycsb-b",),
    "kv_trace": (),  # It needs a file.
    "host_labels": ("rack=a",),
    "client_labels": ("rack=b",),
    "case": ("other",),
    "faults": FAULTS,
    "hosts_down": ("0", "1"),
    "slow_hosts": ("1 link 50%", "1 cpu 50%"),
}
"""Values of the settings that are free text."""

_WITHOUT_SIMULATION = ("backend", "dilation")


class Draw(random.Random):
    """Seeded choices."""

    def between(self, low: float, high: float) -> float:
        """Return a number with two digits, whose logarithm is uniform."""
        return float(f"{math.exp(self.uniform(math.log(low), math.log(high))):.2g}")

    def chance(self, share: float) -> bool:
        """Return true in this share of the calls."""
        return self.random() < share


def system(draw: Draw) -> Settings:
    """Return a protocol with its groups, on hosts of which some resource is limited."""
    name = draw.choice(replicated_protocols())
    protocol, size = PROTOCOLS.find(name), int(draw.between(100, 8000))
    settings = {"protocol": name, "replicas": draw.choice((3, 3, 5)), "request_bytes": size}
    if protocol.can_form_groups and draw.chance(0.3):
        settings |= {"groups": 0, "group_replicas": draw.choice((0, 3))}
    settings["network_delay_ms"] = draw.between(0.1, 10)
    if draw.chance(0.1):
        settings |= {"regions": REGIONS, "client_actors": 3}
    resources = draw.choice(("link", "link", "cpu", "cpu", "link cpu", "link disk", "cpu disk"))
    if "link" in resources:
        mbit_s = draw.between(1000, 5000) * size * 8e-6
        down = mbit_s * draw.choice((1, 1, 0.5, 2))
        settings |= {"egress_mbit_s": mbit_s, "ingress_mbit_s": down}
        settings["packet_header_bytes"] = draw.choice((0, 66))
    if "cpu" in resources:
        us = draw.between(200, 1000)
        settings["cpu_us_per_client_request"] = us
        settings["cpu_us_per_executed_request"] = draw.between(us / 20, us / 2)
        settings["cpu_us_per_message"] = draw.choice((0, draw.between(us / 20, us)))
    if "disk" in resources:
        settings |= {"crash_model": "full", "disk_sync_ms": draw.between(0.5, 5)}
        settings["disk_mb_s"] = draw.between(500, 5000) * size / 1e6
    return settings


def loaded(draw: Draw) -> Settings:
    """Return a `system` with closed-loop clients, a window and a batch size."""
    settings = system(draw)
    window, requests = draw.choice((1, 2, 2, 4, 16)), draw.choice((1, 4, 16, 64))
    size = requests * (settings["request_bytes"] + 8) + 16
    settings |= {"window": window, "batch_bytes_max": size, "clients": int(draw.between(3, 150))}
    if PROTOCOLS.find(settings["protocol"]).orders_ids:
        settings |= {"dissemination_window": window, "dissemination_batch_bytes_max": size}
    return settings | PATIENT


def brief(draw: Draw) -> Settings:
    """Return a `system` with few requests. It may have faults, an open loop, or a store."""
    settings = system(draw) | {"clients": draw.choice((3, 10)), "warmup_s": 0.2, "duration_s": 1.0}
    settings["network_delay_ms"] = draw.between(5, 20)
    settings |= {"suspect_timeout_ms": 300, "client_timeout_ms": 300}
    for extra in (
        {"faults": draw.choice(FAULTS)},
        {"arrival_rate_rps": draw.choice((50, 1000))},
        {"service": "kv", "kv_keys": 10},
        {"regions": REGIONS, "client_actors": 3},
    ):
        if draw.chance(0.3) and is_possible(settings | extra):
            settings |= extra
    if "groups" in settings:
        settings["group_leaders"] = draw.choice(("balanced", "sticky"))
    return settings


def is_possible(settings: Settings) -> bool:
    """Return whether these settings do not conflict."""
    return not any(conflicts(point(**settings)))


def is_possible_sweep(base: Settings, axes: Settings) -> bool:
    """Return whether no point of a sweep has conflicting settings. `parse` does not check that."""
    points = (dict(zip(axes, values, strict=True)) for values in product(*axes.values()))
    return all(is_possible(base | each) for each in points)


def other_value(settings: Settings, key: str) -> Value | None:
    """Return another value of any setting, with which the simulator can run, or None."""
    kind, value = KINDS[key], getattr(point(**settings), key)
    if isinstance(value, str):
        values = kind.values if isinstance(kind, LiteralType) else _TEXTS[key]
    else:
        values = [in_range(key, each) for each in (3 * value, value + 2, value / 2, 0.3, 3)]
    others = (each for each in values if each != value and key not in _WITHOUT_SIMULATION)
    return next((each for each in others if is_possible(settings | {key: each})), None)


def stored(folder: Path, base: Settings, repeats: int = 1, **parts: Any) -> tuple[Suite, Results]:
    """Simulate a suite into a folder. `parts` are its axes or cases."""
    base = {"backend": "simulation", "cooldown_s": 0, **base}
    suite = parse({"name": "laws", "repeats": repeats, "base": base, **parts})
    with ResultsWriter(folder, suite) as writer, FakeBackend(simulate) as backend:
        run_all(suite, pending_runs(suite, writer), backend=backend, results=writer)
    return suite, Results(folder, store.read_runs(folder))


def row(config: RunConfig, *, with_cause: bool = False) -> Row:
    """Simulate a run, and return its row."""
    measure = partial(simulate_with_cause if with_cause else simulate, config)
    return row_of(SUITE, run_of(SUITE, config), execute(measure), {"cores": 1})


def steady(settings: Settings, round_trips: int = 20) -> Settings:
    """Return settings with times in which each client gets about `round_trips` replies."""
    config = point(**settings)
    guess_s = config.clients / min(capacity(config).throughput_rps, 2000) + 0.1
    first = row(point(**settings, warmup_s=_bins(guess_s), duration_s=_bins(2 * guess_s)))
    latency_s = config.clients / max(first["throughput_rps"], 10)
    return settings | {
        "warmup_s": _bins(6 * latency_s),
        "duration_s": _bins(round_trips * latency_s),
    }


def rate(settings: Settings) -> float:
    """Return the throughput of a run that must be valid."""
    found = row(point(**settings))
    assert (found["outcome"], found["safety"]) == ("ok", "ok"), settings
    return found["throughput_rps"]


def _bins(seconds: float) -> float:
    return round(math.ceil(seconds / BIN_S) * BIN_S, 1)
