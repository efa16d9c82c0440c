"""Each host's resources in a run, and which hosts have less than the others.

Modelled hosts are described by the settings. Real hosts measure their own cores and links, so a
host counts as slow even if `slow_hosts` did not cause it.
"""

import pandas as pd
from msgspec.structs import asdict

from actors.cluster.links import relative_speed
from actors.protocols.speeds import FULL_SPEEDS, HostSpeeds, Speeds
from experiments.metrics.bottlenecks.host_resources import capacities, has_own_resources
from experiments.metrics.host_usage import USAGE, usage_by_host
from experiments.metrics.measurement_window import in_window, measured_window
from experiments.model.capacity import BALANCE_TOLERANCE, SPEED_OF_RESOURCE
from experiments.schema.bottleneck import Bottleneck, Place
from experiments.schema.measures import REAL_LIMITS, SURVEYED_LINK
from experiments.schema.rows import Run, as_run
from experiments.suite.run_config import config_of


def capacities_by_host(run: Run, counters: pd.DataFrame) -> pd.DataFrame:
    """Return the `capacities` of each host of a run, indexed by host.

    A slow modelled CPU keeps its cores, and needs more time on them. Ray's overhead on a real host
    is estimated, but cannot exceed what the host's actors have left.
    """
    config = config_of(run)
    limits = _measured_limits(run, counters)
    measured = limits.to_dict("index")
    available = pd.DataFrame(
        capacities(as_run({**run, **asdict(config.limits_of(host)), **measured.get(host, {})}))
        for host in range(config.replicas)
    )
    if config.is_modelled and config.soft_quota_cores:
        speeds = config.host_speeds()
        available["cpu_cores"] *= [speeds.get(host, FULL_SPEEDS).cpu for host in available.index]
    if has_own_resources(run) and measured:
        used_cores = usage_by_host(counters, *measured_window(run)).set_index("host")["cpu_cores"]
        cores_min = used_cores.clip(upper=limits["host_cores"]).reindex(available.index)
        available["cpu_cores"] = available["cpu_cores"].clip(lower=cores_min)
    return available


def slow_resources(run: Run, counters: pd.DataFrame) -> list[Bottleneck]:
    """Return each host resource that was slower than on other hosts throughout the run."""
    config = config_of(run)
    speeds = config.host_speeds() if config.is_modelled else _measured_speeds(run, counters)
    return [
        Bottleneck(resource, Place.SLOW_HOST, host=host)
        for host in sorted(speeds)
        for resource, name in SPEED_OF_RESOURCE.items()
        if getattr(speeds[host], name) < 1
    ]


def utilization_by_host(run: Run, counters: pd.DataFrame) -> pd.DataFrame:
    """Return `leads`, and the `USAGE` as a share of each host's own capacity, indexed by host."""
    hosts = usage_by_host(counters, *measured_window(run)).set_index("host")
    shares = hosts[list(USAGE)] / capacities_by_host(run, counters).reindex(hosts.index)
    return shares.assign(leads=hosts["leads"])


def _measured_speeds(run: Run, counters: pd.DataFrame) -> HostSpeeds:
    """Return the speeds of real hosts relative to the other hosts; 1 if nearly as fast.

    A quota or a stated link rate is exact, so it is compared with the highest, as in the model.
    """
    limits = _measured_limits(run, counters)
    shares = limits / limits.max()
    shares = shares.where(BALANCE_TOLERANCE * shares < 1, 1.0)
    links = shares["link_mbit_s"].clip(upper=_surveyed_speeds(counters).reindex(shares.index))
    return dict(
        zip(shares.index, map(Speeds, shares["host_cores"], links, strict=True), strict=True)
    )


def _surveyed_speeds(counters: pd.DataFrame) -> pd.Series[float]:
    """Return each host's `relative_speed` among the surveyed links of hosts and of clients."""
    samples = counters.reindex(columns=["host", "actor", *SURVEYED_LINK])
    rates = samples.groupby(["host", "actor"])[list(SURVEYED_LINK)].max()
    speeds: dict[int, float] = {}
    for direction in SURVEYED_LINK:
        known = rates[direction].dropna()
        for place, host in enumerate(known.index.get_level_values("host")):
            others_mbit_s = known.tolist()
            speed = relative_speed(others_mbit_s.pop(place), others_mbit_s)
            speeds[host] = min(speed, speeds.get(host, 1.0))
    return pd.Series(speeds, dtype=float)


def _measured_limits(run: Run, counters: pd.DataFrame) -> pd.DataFrame:
    """Return the real limits of the hosts that have measured them, at their highest."""
    keys = [*REAL_LIMITS, *SURVEYED_LINK]
    samples = counters.reindex(columns=["host", "time_s", *keys])
    samples = in_window(samples[samples["host"] >= 0], *measured_window(run))
    return samples.dropna(subset="host_cores").groupby("host")[keys].max()
