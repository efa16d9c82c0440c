"""Which host counts as the leader in the usage of a run."""

import math

import pandas as pd

from experiments.metrics.host_usage import usage_by_host


def _counters(views: list[float], **gauges: float) -> pd.DataFrame:
    """Return a second of samples, in which each host leads in its view unless that is nan."""
    rows = [
        {
            "actor": f"replica-{host}",
            "host": host,
            "bin": number,
            "time_s": number / 10,
            "cpu_s": 0.01,
            "leads": float(not math.isnan(view)),
            "view": view,
            **gauges,
        }
        for number in range(1, 11)
        for host, view in enumerate(views)
    ]
    return pd.DataFrame(rows)


def test_a_real_host_that_never_reports_its_deposition_is_a_follower() -> None:
    usage = usage_by_host(_counters([math.nan, 1, 2]), 0, 1)
    assert [*usage["leads"]] == [False, False, True]


def test_groups_have_no_single_leader_whatever_their_views() -> None:
    usage = usage_by_host(_counters([0, 1, 2], recovering=0), 0, 1)
    assert not usage["leads"].any()
