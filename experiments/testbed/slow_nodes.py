"""Slows down individual test bed hosts during a run, by their real quotas and links."""

from collections.abc import Mapping

from actors.cluster.errors import ClusterError
from actors.cluster.slow_hosts import refuse_real_speeds
from actors.protocols.speeds import Speeds
from experiments.errors import InputError, RunFailed
from experiments.testbed import network, testbed
from experiments.testbed.network import Limits


def set_node_speeds(speeds_by_ip: Mapping[str, Speeds]) -> None:
    """Give hosts of a test bed a share of its limits. Raise ClusterError."""
    try:
        changes = []
        for ip, speeds in speeds_by_ip.items():
            if found := testbed.host_at(ip):
                bed, host = found
                changes.append((bed, host, _slowed(bed.limits, speeds)))
            else:
                refuse_real_speeds({ip: speeds})
        for bed, host, limits in changes:
            bed.limit_host(host, limits)
    except (InputError, RunFailed) as error:
        raise ClusterError(f"a host cannot be slowed down: {error}") from error


def _slowed(limits: Limits, speeds: Speeds) -> Limits:
    """Return the limits of a slow host. Raise InputError if a test bed cannot have them."""
    if speeds.link < 1 and not limits.rate_mbit_s:
        raise InputError("its link has no limit; start the test bed with --rate-mbit-s 10")
    if speeds.cpu < 1 and not limits.cores:
        raise InputError("its CPU has no quota; start the test bed with --cores 0.4")
    slowed = Limits(limits.rate_mbit_s * speeds.link, round(limits.cores * speeds.cpu, 6))
    network.check_prerequisites(slowed)
    return slowed
