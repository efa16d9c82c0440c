"""The price is read at a rate at which no resource is busy, and a baseline still has a partner."""

import shutil
from pathlib import Path

import numpy as np
import pytest

import paxoscope
from experiments.analysis import regressions
from experiments.analysis.curves.light_load import is_busy
from experiments.analysis.reference_rate import reference_order
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import SweepContext
from experiments.metrics.run_result import RunResult
from experiments.runner.planning.windows import unbatched_capacity_rps
from experiments.runner.search.light_rate import unbatched_share
from experiments.storage import store
from experiments.storage.record import RECORD_FILE
from experiments.suite.run_config import BIN_S
from tests import released
from tests.properties.drawn import row
from tests.support.fake_real_hosts import LARGE_MACHINE, PEAKS_RPS, served
from tests.support.fake_reproduction import invoke
from tests.support.results.single_run import row_of
from tests.support.simulated import point

pytestmark = pytest.mark.system

TWO_SIZES = {"protocol": "jpaxos", "replicas": [3, 5]}


@pytest.fixture
def hosts(hosts):
    hosts.node = LARGE_MACHINE
    return hosts


def with_cpu(share_of):
    """Return hosts whose open loops have the CPU utilization `share_of(rate)`."""

    def behave(config):
        result = served(config)
        if config.arrival_rate_rps:
            result.tables["counters"]["cpu_s"] = share_of(config.arrival_rate_rps) * BIN_S
        return result

    return behave


def rates_rps(hosts) -> list[float]:
    return list(dict.fromkeys(each.arrival_rate_rps for each in hosts.ran if each.arrival_rate_rps))


def price_rate_rps(results) -> float:
    (rate_rps,) = set(results.table()["latency_at_arrival_rate_rps"])
    return rate_rps


def test_real_hosts_start_at_a_rate_that_needs_no_batches(hosts) -> None:
    """Unbatched, a leader of five handles about 200 µs of messages per request."""
    assert price_rate_rps(hosts.run(**TWO_SIZES)) == 1000
    assert rates_rps(hosts) == [1000]


def test_a_quota_lowers_that_rate_in_proportion(hosts) -> None:
    hosts.run(**TWO_SIZES, soft_quota_cores=0.1)
    assert rates_rps(hosts)[0] == 100


@pytest.mark.parametrize(("quota_cores", "rates"), [(0.1, 4), (0.05, 1)])
def test_a_tiny_quota_gets_no_whole_curve(hosts, quota_cores, rates) -> None:
    hosts.run(protocol="jpaxos", soft_quota_cores=quota_cores)
    assert len(rates_rps(hosts)) == rates


def test_a_saturated_quota_is_busy_however_much_of_it_is_idle_overhead() -> None:
    cpu = {"busiest_resource": "CPU of every host", "soft_quota_cores": 0.03, "host_cores": 0.03}
    assert is_busy(cpu | {"busiest_share": 0.7})
    assert not is_busy(cpu | {"busiest_share": 0.5})
    assert is_busy(cpu | {"busiest_share": 1.0, "host_cores": 0.01})


def test_a_busy_rate_is_lowered_by_its_own_utilization(hosts) -> None:
    hosts.behave = with_cpu(lambda rate_rps: min(0.99, rate_rps / 2500))
    results = hosts.run(**TWO_SIZES)
    assert rates_rps(hosts) == [1000, 500]
    for each in (results, paxoscope.load(hosts.folder)):
        assert price_rate_rps(each) == 500
        assert set(each.runs["arrival_rate_rps"]) == {0, 500, 1000}
        assert "†" not in "".join(each.table()["latency_ms_p50_marks"])


def test_batches_hide_how_busy_a_real_event_loop_would_be() -> None:
    """Measured on two cores: 50,000 requests/s of 1 kB, in batches of 28."""
    run = row_of("busy", request_bytes=1000, busiest_share=0.64, batch_bytes_mean=28_160.0)
    assert unbatched_share(run) == pytest.approx(28 * 0.64, rel=0.02)


def test_hosts_that_stay_busy_keep_the_third_rate_with_a_mark(hosts) -> None:
    hosts.behave = with_cpu(lambda _: 0.9)
    results = hosts.run(**TWO_SIZES)
    assert rates_rps(hosts) == [1000, 200, 100], "a lower rate would give no p99"
    assert price_rate_rps(results) == 100
    assert "†" in "".join(results.table()["latency_vs_first_marks"])


def test_a_very_low_rate_on_real_hosts_is_brief_and_its_p99_imprecise(hosts, monkeypatch) -> None:
    def with_varying_latency(config):  # A constant one needs fewer samples.
        result = served(config)
        result.tables["latency"]["bucket"] += np.arange(len(result.tables["latency"])) % 10
        return result

    hosts.behave = with_varying_latency
    monkeypatch.setitem(PEAKS_RPS, "jpaxos", 400)
    results = hosts.run(**TWO_SIZES)
    assert price_rate_rps(results) == 50, "the highest round rate below half the peak"
    assert {each.duration_s for each in hosts.ran if each.arrival_rate_rps == 50} == {12}
    table = results.table()
    assert all(table["latency_ms_p99_marks"])
    assert not any(table["latency_ms_p50_marks"])


def test_a_probe_below_the_reference_rate_does_not_replace_it(hosts) -> None:
    hosts.run(protocol="jpaxos", p99_limit_ms=1)
    runs = store.read_runs(hosts.folder)
    assert 0 < runs.query("peak_role == 'rate'")["arrival_rate_rps"].min() < 2000
    assert reference_order(runs, SweepContext.read(hosts.folder))[0] == 2000


def test_the_rate_that_a_suite_prefers_holds_up_to_half_the_peak(hosts) -> None:
    assert price_rate_rps(hosts.run(**TWO_SIZES, reference_rate_rps=22_000)) == 22_000
    assert price_rate_rps(hosts.run(**TWO_SIZES, reference_rate_rps=30_000)) == 1000


def test_a_measured_rate_can_become_the_reference_and_give_way_again(hosts) -> None:
    hosts.run(**TWO_SIZES)
    assert price_rate_rps(hosts.run(**TWO_SIZES, reference_rate_rps=20_000)) == 20_000
    assert price_rate_rps(hosts.run(**TWO_SIZES)) == 1000
    assert not hosts.ran


def interrupt(_):
    raise KeyboardInterrupt


def test_a_resumed_sweep_still_lowers_its_rate(hosts) -> None:
    busy = with_cpu(lambda rate_rps: min(0.99, rate_rps / 2500))
    hosts.behave = lambda config: (interrupt if config.arrival_rate_rps == 500 else busy)(config)
    with pytest.raises(KeyboardInterrupt):
        hosts.run(**TWO_SIZES)
    hosts.behave = busy
    assert price_rate_rps(hosts.run(str(hosts.folder / store.SUITE_FILE))) == 500


def test_neither_an_interrupted_command_nor_a_lost_record_moves_the_price(hosts) -> None:
    hosts.run(**TWO_SIZES)
    hosts.behave = interrupt
    with pytest.raises(KeyboardInterrupt):
        hosts.run(**TWO_SIZES, arrival_rate_rps=100)
    assert price_rate_rps(hosts.run(**TWO_SIZES)) == 1000
    (hosts.folder / RECORD_FILE).unlink()
    assert price_rate_rps(paxoscope.load(hosts.folder)) == 1000


def test_a_failed_run_at_the_reference_rate_moves_no_other_price(hosts) -> None:
    hosts.behave = lambda config: (
        RunResult.failed("lost")
        if (config.replicas, config.arrival_rate_rps) == (5, 1000)
        else served(config)
    )
    assert hosts.run(**TWO_SIZES).table()["latency_at_arrival_rate_rps"][0] == 1000


def test_real_hosts_get_no_rate_at_which_filling_their_store_takes_minutes(hosts) -> None:
    hosts.run(**TWO_SIZES, service="kv", kv_keys=50_000)
    assert max(each.warmup_s for each in hosts.ran if each.arrival_rate_rps) < 30


@pytest.mark.parametrize("protocol", ["jpaxos", "spaxos"])
def test_the_unbatched_capacity_predicts_the_utilization_at_light_load(protocol) -> None:
    hosts = {"profile": "srds12", "replicas": 5, "request_bytes": 20, "protocol": protocol}
    load = {"window": 16, "dissemination_window": 16, "warmup_s": 0.1, "duration_s": 0.3}
    config = point(**hosts, **load, arrival_rate_rps=1000)
    expected = 1000 / unbatched_capacity_rps(config)
    assert row(config)["busiest_share"] == pytest.approx(expected, rel=0.25)


def test_a_latency_regression_against_a_baseline_of_1_1_fails(tmp_path: Path) -> None:
    """The baseline's reference rate is 50 requests/s, and the new sweep's is lower."""
    baseline = shutil.copytree(
        Path(released.__file__).with_name("results-842ce57e"), tmp_path / "a"
    )
    settings = {"backend": "simulation", "profile": "ethernet-10mbit", "request_bytes": 6000}
    settings |= {"slow_hosts": "leader link 120%", "protocol": "jpaxos", "load": "auto"}
    results = paxoscope.run(out=tmp_path / "b", network_delay_ms=10, **settings)
    assert reference_order(results.runs, SweepContext.read(results.folder))[0] < 50
    compared = invoke("compare", str(baseline), str(results.folder))
    assert compared.exit_code == 1
    points = regressions.compare(Sweep.read(baseline), Sweep.read(results.folder))
    worse = points[points["verdict"] == "worse"]
    assert list(worse["arrival_rate_rps"]) == [75], "the lowest rate that both have measured"
    assert list(worse["latency_ms_p99_verdict"]) == ["worse"]


def test_the_methods_name_the_reference_rate_and_the_limit_of_the_table(hosts) -> None:
    methods = hosts.run(protocol="jpaxos", p99_limit_ms=77).methods()
    assert "2,000 requests/s" in methods
    assert "77 ms" in methods
