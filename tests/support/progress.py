"""Sample data for the progress file of a running sweep."""

import msgspec

from experiments.storage.progress_file import CurrentRun, HostUsage, Progress, ProgressSample
from experiments.suite.run_config import RunConfig


def moment(
    time_s: float, *, throughput_rps: float = 1000.0, hosts: tuple[int, ...] = (0, 1, 2)
) -> ProgressSample:
    """Return a sample in which host n uses n tenths of a core."""
    return ProgressSample(
        time_s=time_s,
        throughput_rps=throughput_rps,
        latency_ms_p50=1.5,
        latency_ms_p99=None,
        hosts={host: HostUsage(0.1 * host, 20.0, 10.0) for host in hosts},
    )


RUN = CurrentRun(
    run_id="0123456789ab",
    name="protocol=spaxos clients=1,000",
    config=RunConfig(protocol="spaxos", clients=1000, warmup_s=1.0, duration_s=5.0, cooldown_s=0.5),
)
"""A run that has just started and has no samples."""


PROGRESS = Progress(
    suite="demo",
    runs=4,
    ended=1,
    failed=0,
    updated_at_s=110.0,
    remaining_s=30.0,
    run=msgspec.structs.replace(RUN, moments=(moment(1.5),), events=((2.0, "kill", "host-0", ""),)),
)
