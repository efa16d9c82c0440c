"""What each single host of a run has, and which hosts have less than the others.

The settings say that of modelled hosts. Real ones have measured their own cores and links, so a
host that something else than the setting `slow_hosts` has slowed down counts, too.
"""

import pandas as pd
from msgspec.structs import asdict

from experiments.results.bottlenecks.host_resources import capacities
from experiments.results.estimates.points import REAL_LIMITS
from experiments.results.metrics.measurement_window import in_window, measured_window
from experiments.results.model.capacity import BALANCE_TOLERANCE
from experiments.results.rows import Run, as_run
from experiments.suite.run_config import config_of


def capacities_by_host(run: Run, counters: pd.DataFrame) -> pd.DataFrame:
    """Return the `capacities` of each host of a run, in a row that has its number.

    A slow modelled CPU keeps its cores, and needs more time on them.
    """
    config = config_of(run)
    measured = _measured_limits(run, counters).to_dict("index")
    return pd.DataFrame(
        capacities(as_run({**run, **asdict(config.limits_of(host)), **measured.get(host, {})}))
        for host in range(config.replicas)
    )


def slow_hosts_of(run: Run, counters: pd.DataFrame) -> list[int]:
    """Return the hosts of a run that had less than others throughout."""
    config = config_of(run)
    if config.is_limited:
        return sorted(config.host_speeds())
    limits = _measured_limits(run, counters)
    return limits.index[(BALANCE_TOLERANCE * limits < limits.max()).any(axis=1)].tolist()


def _measured_limits(run: Run, counters: pd.DataFrame) -> pd.DataFrame:
    """Return the `REAL_LIMITS` of the hosts that have measured them, at their highest."""
    samples = counters.reindex(columns=["host", "time_s", *REAL_LIMITS])
    samples = in_window(samples[samples["host"] >= 0], *measured_window(run))
    return samples.dropna(subset="host_cores").groupby("host")[list(REAL_LIMITS)].max()
