"""A slow host bounds the throughput, unless the run is marked for leaving a replica behind."""

from experiments.results.bottlenecks.limits import Cause, Limit
from tests.laws.drawn import Draw, loaded, row, steady
from tests.support.simulated import point

_SETTING_OF = {"link": "egress_mbit_s", "cpu": "cpu_us_per_client_request", "disk": "disk_mb_s"}


def test_a_run_keeps_to_the_capacity_of_its_slow_host_or_says_that_it_lags(draw: Draw) -> None:
    settings = loaded(draw) | {"execution_backlog_max": 16}
    settings.pop("group_replicas", None)  # The lag of such groups is not measured.
    resource = draw.choice([name for name, key in _SETTING_OF.items() if key in settings])
    host = draw.choice((0, 1, 2))
    settings["slow_hosts"] = f"{host} {resource} {draw.choice((10, 25, 50))}%"
    settings["lagging_replicas"] = draw.choice(("wait", "leave_behind"))
    run = row(point(**steady(settings, round_trips=40)))
    assert (run["outcome"], run["safety"]) == ("ok", "ok"), settings
    limit = Limit.of(run)
    if limit.cause is Cause.LAGGING_FOLLOWER:
        assert limit.host == host, settings
    else:
        assert run["throughput_rps"] <= 1.15 * run["capacity_rps"], settings
        assert limit.host in (host, None), settings
