"""Calibrations on simulated runs, whose true costs are known."""

from pathlib import Path

import pandas as pd
import pytest

import paxoscope
from dashboards import folder_report
from experiments.errors import InputError
from experiments.extras.calibration import measured
from experiments.extras.calibration.calibrate import _settings_to_simulate
from experiments.extras.calibration.calibration_file import CalibratedPoint, Calibration
from experiments.extras.calibration.system_fit import fit_runs
from experiments.metrics.bottlenecks.host_resources import RAY_CORES
from experiments.model.model_errors import FITTED, HELD_OUT, PREDICTED
from experiments.schema.bottleneck import Cause
from experiments.schema.validity import is_undecided
from experiments.suite.overrides import Overrides
from experiments.suite.profile_file import Profile
from tests.support.facts import numbers

pytestmark = pytest.mark.system

SUITE = """
[base]
backend = "simulation"
protocol = "raft"
profile = "tcp-10mbit"
overhead_bytes_per_replicated_request = 200
overhead_bytes_per_reply = 80
clients = 100
window = 4
batch_bytes_max = 8192
warmup_s = 0.5
duration_s = 2
[axes]
replicas = [3, 5]
request_bytes = [300, 1000]
"""


def run(folder: Path, **settings: paxoscope.Setting) -> paxoscope.Results:
    (folder / "system.toml").write_text(SUITE)
    return paxoscope.run(folder / "system.toml", out=folder / "runs", parallel=1, **settings)


@pytest.fixture(scope="module")
def results(tmp_path_factory: pytest.TempPathFactory) -> paxoscope.Results:
    return run(tmp_path_factory.mktemp("measured"))


@pytest.fixture(scope="module")
def calibration(results: paxoscope.Results) -> Calibration:
    return paxoscope.calibrate(results, hold_out={"replicas": 5}, replicas=3, egress_mbit_s=5)


class TestACalibration:
    def test_finds_the_costs_of_the_system(self, calibration: Calibration) -> None:
        found = calibration.costs["overhead_bytes_per_replicated_request"]
        assert found.value == pytest.approx(200, rel=0.1)

    def test_predicts_the_points_that_are_held_out(self, calibration: Calibration) -> None:
        roles = {(each.replicas, each.role) for each in calibration.points if each.measured_rps}
        assert roles == {(3, FITTED), (5, HELD_OUT)}
        assert calibration.error_percent <= 5

    def test_names_the_peak_its_bottleneck_and_the_peak_with_relays(
        self, calibration: Calibration
    ) -> None:
        peaks = {e.protocol: e for e in calibration.points if e.name == calibration.main}
        assert peaks["pigraft"].role == peaks["sraft"].role == PREDICTED
        assert peaks["pigraft"].model_rps > 3 * peaks["raft"].measured_rps
        facts = (f"{peaks['raft'].measured_rps:,.0f}", "uplink", f"{calibration.error_percent}%")
        assert all(fact in calibration.sentence for fact in facts)

    def test_answers_for_another_network(self, calibration: Calibration) -> None:
        peaks = {e.name: e.model_rps for e in calibration.points if e.protocol == "raft"}
        usual = peaks["3 hosts, 1,000 bytes"]
        slower = peaks["3 hosts, 1,000 bytes, egress_mbit_s = 5"]
        assert slower == pytest.approx(usual / 2, rel=0.05)

    def test_has_a_report_with_every_point(self, calibration: Calibration) -> None:
        page = folder_report.render(Path(calibration.folder))
        assert all(f"{each.model_rps:,.0f}" in page for each in calibration.points)

    @pytest.mark.long
    def test_writes_a_profile_whose_runs_are_reported_as_predictions(
        self, calibration: Calibration, tmp_path: Path
    ) -> None:
        predicted = run(tmp_path, profile=calibration.profile, replicas=3, request_bytes=300)
        profile = Profile.of(predicted.runs["profile"].iloc[0])
        assert profile.error_percent == calibration.error_percent
        assert "predictions" in predicted.report().read_text()


@pytest.mark.parametrize(
    ("arguments", "named"),
    [
        ({"system": "spaxos"}, "raft"),
        ({"like": "nothing"}, "raft"),
        ({"hold_out": {"replicas": 7}}, "no run"),
        ({"hold_out": {"clients": 100}}, "replicas"),
        ({"hold_out": {"replicas": [3, 5]}}, "held out"),
        ({"replicas": 4}, "odd"),
        ({"profile": "tcp-1gbit"}, "egress_mbit_s"),
        ({"workload": "ycsb-c"}, "workload"),
    ],
)
def test_wrong_arguments_are_refused_before_any_simulation(
    results: paxoscope.Results, arguments: dict[str, object], named: str, tmp_path: Path
) -> None:
    with pytest.raises(InputError, match=named):
        paxoscope.calibrate(results, out=tmp_path / "out", **arguments)
    assert not (tmp_path / "out").exists()


@pytest.mark.system
def test_a_users_profile_is_refused_before_any_simulation(
    results: paxoscope.Results, tmp_path: Path
) -> None:
    (tmp_path / "profile.toml").write_text("mine")
    with pytest.raises(InputError, match=r"profile\.toml"):
        paxoscope.calibrate(results, out=tmp_path)
    assert [path.read_text() for path in tmp_path.iterdir()] == ["mine"]


@pytest.mark.parametrize(
    ("asked", "expected"),
    [
        ({"reads_from": "any_replica"}, {"jpaxos", "pigpaxos", "spaxos"}),
        ({"reads_from": "leader"}, {"jpaxos", "pigpaxos"}),
        ({"reads_from": "leader", "protocol": "mencius"}, {"mencius"}),  # To be refused.
    ],
)
def test_a_variant_that_lacks_an_asked_setting_is_left_out_unless_it_is_named(
    asked: Overrides, expected: set[str]
) -> None:
    peak = measured.Measured({"replicas": 3, "service": "kv"}, {})
    questions = list(_settings_to_simulate("jpaxos", [peak], peak, asked))
    found = {each["protocol"] for each in questions if "reads_from" in each}
    assert found & {"jpaxos", "pigpaxos", "spaxos", "mencius"} == expected


@pytest.mark.long
def test_groups_are_not_taken_for_the_single_leader(tmp_path: Path) -> None:
    """The leader sends 4,008 bytes and their headers twice: 148 requests fill 10 Mbit/s."""
    found = paxoscope.calibrate(run(tmp_path, replicas=3, request_bytes=4000, groups=[1, 0]))
    rates = [float(each) for each in numbers(found.sentence)[:2]]
    assert rates == pytest.approx([148, 1.95 * 148], rel=0.1)


@pytest.mark.parametrize("key", ["system_version", "protocol_options"])
def test_a_faster_external_system_variant_does_not_hide_a_slower_one(
    results: paxoscope.Results, key: str
) -> None:
    runs = results.runs.assign(system_version="1")
    runs[key] = ["full", *["other"] * (len(runs) - 1)]
    with pytest.raises(InputError, match=key):
        measured.runs_of_system(runs, None)


def test_a_throughput_that_leaves_a_follower_behind_is_not_fitted(
    results: paxoscope.Results,
) -> None:
    runs = results.runs
    lagging = runs.assign(
        limited_by=Cause.LAGGING_FOLLOWER, throughput_rps=2 * runs["throughput_rps"], clients=999
    )
    assert measured.runs_of_system(pd.concat([runs, lagging], ignore_index=True), None).equals(runs)
    with pytest.raises(InputError, match="fell behind"):
        fit_runs(lagging, None, None, {})


def test_an_external_run_with_unchecked_replies_is_inconclusive(results: paxoscope.Results) -> None:
    own = results.runs.iloc[0].to_dict()
    real = own | {"system_version": "1"}
    checked = real | {"linearizability_checked": 1.0, "undecided": ""}
    assert [*map(is_undecided, (own, real, checked))] == [False, True, False]


def test_a_cpu_bound_external_system_gets_the_cores_that_it_used(
    results: paxoscope.Results,
) -> None:
    real = results.runs.assign(
        system_version="1", host_cores=0.4, link_mbit_s=10.0, packet_header_bytes=0.0
    )
    hosts = measured.hosts_of(real)
    assert (hosts.network["egress_mbit_s"], hosts.network["packet_header_bytes"]) == (10, 66)
    points = results.points.assign(cpu_cores_leader_host=0.3, cpu_cores_other_hosts=0.2)
    assert hosts.usable_cores(measured.highest(points)) == pytest.approx(0.4 - RAY_CORES)
    assert hosts.usable_cores(measured.highest(points.assign(limited_by="CPU"))) == 0.3


def test_an_unsaturated_run_gives_no_model_error_and_no_false_speedup() -> None:
    common = {"replicas": 3, "conditions": ""}
    points = [
        CalibratedPoint("a", FITTED, 8000, "", 1000, protocol="raft", **common),
        CalibratedPoint("a", PREDICTED, 9000, "", protocol="pigraft", **common),
    ]
    calibration = Calibration("", "mine", "raft", "a", points, {}, [], [])
    assert calibration.error_percent is None
    assert "%" not in calibration.sentence
    assert all(rate in calibration.sentence for rate in ("1,000", "8,000", "9,000"))
