"""A reused folder shows the rates that a new one would have, and keeps the runs at former ones."""

from functools import partial
from pathlib import Path

import pytest

import paxoscope
from experiments.storage import store
from tests.support.fake_real_hosts import capacity_rps, fetch, served

pytestmark = pytest.mark.system


def shown_ids(folder: Path) -> set[str]:
    return set(paxoscope.runs(folder)["run_id"])


def test_a_folder_and_its_fetched_copy_show_the_rates_of_the_last_suite(hosts, tmp_path) -> None:
    run = partial(hosts.run, protocol="jpaxos", reference_rate_rps=1000)
    curve = set(run().runs["run_id"])
    fetch(hosts.folder, tmp_path / "home")

    extended = set(run(replicas=[3, 5]).runs["run_id"])
    fetch(hosts.folder, tmp_path / "home")
    assert shown_ids(hosts.folder) == shown_ids(tmp_path / "home") == extended
    assert len(curve - extended) == 3
    assert curve < set(store.all_runs(hosts.folder)["run_id"])

    run()
    assert not hosts.ran
    assert shown_ids(hosts.folder) == curve | extended, "five hosts are an earlier setting"


def test_rerunning_one_protocol_keeps_the_rates_that_it_shares_with_another(hosts) -> None:
    both = hosts.run().runs
    hosts.run(protocol="spaxos")
    shared = both[
        both["arrival_rate_rps"].isin(both.query("protocol == 'jpaxos'")["arrival_rate_rps"])
    ]
    assert set(shared["run_id"]) <= shown_ids(hosts.folder)


def test_a_repeat_that_corrects_a_peak_replaces_its_rates(hosts) -> None:
    once = hosts.run(protocol="jpaxos").runs
    (warmup_s,) = once.loc[once["peak_role"] == "at", "warmup_s"]

    def behave(config):
        """Make further runs at the peak slower, and their latency too long for the warm-up."""
        if config.peak_role != "at":
            return served(config)
        result = served(config, 0.8 * capacity_rps(config))
        replies = result.tables["timeline"]
        replies["latency_ms_sum"] = 0.6e3 * warmup_s * replies["completed"]
        return result

    hosts.behave = behave
    twice = hosts.run(protocol="jpaxos", repeats=2).runs
    assert set(twice["arrival_rate_rps"]) != set(once["arrival_rate_rps"])
    assert shown_ids(hosts.folder) == set(twice["run_id"])
