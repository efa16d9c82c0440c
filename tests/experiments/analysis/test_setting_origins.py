"""Which settings the user asked for, and which Paxoscope chose."""

import pandas as pd

from experiments.analysis.setting_origins import SettingOrigins, chosen_in_run
from tests.support.sweeps import at_equal_load, sweep_of, with_price

RATE = "arrival_rate_rps"


def searched() -> pd.DataFrame:
    """Return curves on 3 and 5 hosts. Each rate has its own window, each protocol its framing."""
    runs = at_equal_load(sweep_of(replicas=[3, 5]), with_price)
    return runs.assign(
        window=(2 + runs[RATE]).astype(int),
        planned="window",
        requests_per_frame_max=runs["protocol"].map({"jpaxos": 7, "spaxos": 9}),
    )


def test_marked_settings_and_those_that_the_suite_never_mentions_are_chosen() -> None:
    origins = SettingOrigins.of(searched(), [{"axes": {"replicas": [3, 5]}}])
    assert (origins.asked, origins.loads) == (["protocol", "replicas"], [RATE])
    assert set(origins.chosen) == {"clients", "window", "requests_per_frame_max"}


def test_a_setting_that_a_case_gives_is_asked() -> None:
    suite = {"cases": {"one": {"requests_per_frame_max": 7}}}
    assert "requests_per_frame_max" in SettingOrigins.of(searched(), [suite]).asked


def test_a_setting_of_an_earlier_suite_is_asked_if_it_tells_rows_apart() -> None:
    origins = SettingOrigins.of(sweep_of(window=[2, 10]), [{"base": {"replicas": 3}}])
    assert origins == (["protocol", "clients", "window"], [], [])


def test_the_client_counts_below_a_peak_are_its_loads() -> None:
    runs = sweep_of(clients=[10, 100]).assign(tuned="clients", peak_role=["below", "at"] * 2)
    assert SettingOrigins.of(runs, [{}]) == (["protocol"], ["clients"], [])


def test_a_run_keeps_what_its_suite_and_its_profile_set() -> None:
    run = searched().tail(1).assign(profile="ethernet-10mbit", egress_mbit_s=10.0)
    chosen = chosen_in_run(run, {"base": {"profile": "ethernet-10mbit"}, "axes": {"replicas": []}})
    assert chosen >= {"clients", "window", "requests_per_frame_max"}
    assert chosen.isdisjoint({"protocol", "replicas", "profile", "egress_mbit_s"})
