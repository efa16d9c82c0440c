"""Measures in virtual time how long a follower needs to catch up, while the load goes on.

    python -m tests.benchmarks.catch_up

A follower is cut off and healed. It then needs either a snapshot or the log that it has missed.
The link time is the transfer time of these bytes, at the rate that the load leaves.
"""

from typing import Any, NamedTuple

from experiments.metrics.run_metrics import run_metrics
from experiments.runner.simulated.simulated_backend import simulate
from tests.support.simulated import point

LINK_MBIT_S = 200
ROUND_TRIP_S = 0.1
VALUE_BYTES = 100_000
WRITES_PER_S = 25
CUT_S = 8
MISSED_BYTES = VALUE_BYTES * WRITES_PER_S * CUT_S
"""What is written during the cut, which is also the size of the store."""


class Timing(NamedTuple):
    """How one follower has caught up."""

    catch_up_s: float
    link_s: float
    snapshots: float


def measure(protocol: str, *, needs_snapshot: bool) -> Timing:
    """Cut off a follower under load, and heal it."""
    settings: dict[str, Any] = {
        "protocol": protocol,
        "egress_mbit_s": LINK_MBIT_S,
        "ingress_mbit_s": LINK_MBIT_S,
        "network_delay_ms": 1e3 * ROUND_TRIP_S / 2,
        "service": "kv",
        "kv_writes": "put",
        "kv_get_fraction": 0,
        "kv_keys": MISSED_BYTES // VALUE_BYTES,
        "request_bytes": VALUE_BYTES,
        "arrival_rate_rps": WRITES_PER_S,
        "clients": 30,
        "client_timeout_ms": 1000,
        "window": 8,
        "warmup_s": 1,
        "duration_s": CUT_S + 6,
        "faults": f"1 cut host 2; +{CUT_S} heal",
    }
    if needs_snapshot:
        # Room for a few values. The cut may interrupt a broadcast, whose value a host that stays
        # connected must then fetch. If no log retained it, that host would need a snapshot, too.
        settings["retained_log_bytes_max"] = 10 * VALUE_BYTES
    config = point(**settings)
    result = simulate(config)
    assert result.safety == "ok", result.safety
    metrics = run_metrics(result.measured_config(config), result.tables)
    # The leader's uplink also carries the load, once for each follower.
    spare_bytes_per_s = LINK_MBIT_S * 1e6 / 8 - 2 * WRITES_PER_S * VALUE_BYTES
    snapshots = result.tables["counters"]["snapshots_installed"].sum()
    return Timing(metrics["catch_up_s"], MISSED_BYTES / spare_bytes_per_s, snapshots)


def main() -> None:
    """Print the times of four protocols, with a snapshot and with the log."""
    for protocol in ("raft", "jpaxos", "spaxos", "mencius"):
        for needs_snapshot in (True, False):
            timing = measure(protocol, needs_snapshot=needs_snapshot)
            print(
                f"{protocol:8} {timing.snapshots:.0f} snapshots: {timing.catch_up_s:.1f} s, "
                f"link {timing.link_s:.1f} s"
            )


if __name__ == "__main__":
    main()
