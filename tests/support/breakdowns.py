"""Idle hosts whose latency breakdown follows from arithmetic, for tests on both backends."""

from experiments.metrics.run_result import RunResult
from experiments.schema.phases import ALL, mean_phases

DELAY_MS, TRANSFER_MS, SYNC_MS = 10, 20, 7

IDLE_HOSTS = {
    "clients": 1,
    "network_delay_ms": DELAY_MS,
    "request_bytes": 100_000,  # One copy takes `TRANSFER_MS`.
    "egress_mbit_s": 40,
    "ingress_mbit_s": 40,
    "crash_model": "full",
    "disk_sync_ms": SYNC_MS,
    # In the model, a heartbeat delays a large message whose reception it interrupts.
    "heartbeat_interval_ms": 5000,
    "suspect_timeout_ms": 20_000,
    "warmup_s": 0.3,
    "duration_s": 1.0,
}

_VOTE_MS = 2 * DELAY_MS + SYNC_MS
_COMMON_MS = {
    "client": 0,
    "to_host": DELAY_MS + TRANSFER_MS,
    "batching": 0,
    "execution": 0,
    "to_client": DELAY_MS,
}
IDLE_PHASES_MS = {
    "jpaxos": _COMMON_MS | {"dissemination": 0, "ordering": TRANSFER_MS + _VOTE_MS},
    "spaxos": _COMMON_MS | {"dissemination": TRANSFER_MS + _VOTE_MS, "ordering": _VOTE_MS},
}


def phases_ms(result: RunResult, subset: str = ALL, host: int | None = None) -> dict[str, float]:
    """Return the breakdown of a run, or of one serving host, by the short names of the phases."""
    rows = result.tables["phases"]
    rows = rows[(rows["subset"] == subset) & (host is None or rows["host"] == host)]
    return {str(key).removeprefix("phase_ms_"): ms for key, ms in mean_phases(rows).items()}
