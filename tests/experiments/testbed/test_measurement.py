"""`paxoscope reproduce measured` on a test bed of its own, and on a given cluster."""

import os
import re
import sys
from pathlib import Path

import pytest

from experiments.reproduction import of_real_hosts
from experiments.reproduction.main_claim import ratios_by_hosts
from experiments.reproduction.real_hosts import suites
from experiments.reproduction.real_hosts.hardware import Setup
from experiments.reproduction.real_hosts.stored import summarise
from experiments.storage import store
from experiments.storage.reproduction_files import read_scores
from experiments.suite.evaluations import FIGURES
from experiments.suite.measured_suites import LINKS, NAMES, REPLICAS
from experiments.testbed import cgroups
from experiments.testbed.network import Limits
from experiments.testbed.testbed import Testbed
from tests.experiments.testbed import LIMITS, all_processes
from tests.support.command import Command

pytestmark = [pytest.mark.testbed, pytest.mark.ray, pytest.mark.alone]

PAXOSCOPE = sys.executable, "-m", "experiments"
WHOLE_S_MAX = 1200


@pytest.fixture(autouse=True)
def _has_quotas(possible: None) -> None:
    if cgroups.cgroup_root() is None:
        pytest.skip("this machine has no cgroups for CPU quotas")


def _measure_on_one_core(out: Path, *options: str) -> None:
    """Measure on one core, whose test bed has three hosts on any machine."""
    on_one_core = "taskset", "--cpu-list", str(max(os.sched_getaffinity(0)))
    command = Command(
        *("reproduce", "measured", "--quick", "--address=local", f"--out={out}", *options),
        program=[*on_one_core, *PAXOSCOPE],
    )
    try:
        command.read_until("Building the test bed")
        announcement = command.read_until("reproduction-measured-quick: ")
        bed = Testbed(int(re.findall(r"198\.18\.(\d+)\.1", announcement)[0]))
        processes = all_processes(bed.network)
        command.read_until("report: ")
    except BaseException:
        command.terminate()  # Unlike a kill, this lets it remove its test bed.
        raise
    finally:
        ended = command.ended()
    assert ended.code == 0, ended
    assert not processes & all_processes(bed.network)


@pytest.mark.long
def test_on_its_own_test_bed_the_links_give_the_computed_speedup(tmp_path: Path) -> None:
    """The leader of JPaxos sends each request twice, and a host of S-Paxos receives it once."""
    _measure_on_one_core(tmp_path, "--claim=real-leader-network")
    measurement = summarise(tmp_path)
    assert measurement.hardware.has_test_bed
    (ratio,) = ratios_by_hosts(measurement.points, LINKS).values()
    assert ratio.value == pytest.approx(2, rel=0.15)
    (row,) = read_scores(tmp_path)
    assert (row["id"], row["verdict"]) == ("real-leader-network", "reproduced")


@pytest.mark.release
@pytest.mark.timeout(WHOLE_S_MAX)
def test_a_whole_measurement_has_the_limits_of_each_suite_and_answers_each_claim(
    tmp_path: Path,
) -> None:
    figures = [name for name, figure in FIGURES.items() if figure.is_of_real_hosts]
    _measure_on_one_core(tmp_path, *(f"--figure={name}" for name in figures))
    measurement = summarise(tmp_path)
    for name in NAMES:
        runs = store.read_runs(tmp_path / name)
        assert set(runs["host_cores"] < 1) == {name in suites.with_quota(measurement.hardware)}
        assert set(runs["link_mbit_s"] > 0) == {name in suites.WITH_SLOW_LINKS}
    assert ratios_by_hosts(measurement.points, REPLICAS)[3].value > 1.5
    scores = read_scores(tmp_path)
    assert len(scores) == len(of_real_hosts.CLAIMS)
    assert "not measured" not in {row["verdict"] for row in scores}


@pytest.mark.long
def test_a_job_measures_the_nodes_of_its_cluster_as_they_are(bed: Testbed, tmp_path: Path) -> None:
    bed.set_limits(Limits(rate_mbit_s=8, cores=0.3))  # On a slow machine, 0.3 cores fill no more.
    command = Command(
        *("submit", "reproduction-measured", "--quick", "--claim=real-leader-network", "--follow"),
        *("--dependencies=cluster", f"--remote-dir={bed.folder}", f"--out={tmp_path}"),
        program=bed.command(PAXOSCOPE),
        environment=bed.environment(),
    )
    try:
        ended = command.ended()
    finally:
        command.kill()
        bed.set_limits(LIMITS)
    assert ended.code == 0, ended
    hardware = summarise(tmp_path).hardware
    assert (hardware.setup, hardware.hosts_max) == (Setup.CLUSTER, 3)
    assert (hardware.host_cores, hardware.link_mbit_s) == (0.3, 8)
    assert set(store.read_runs(tmp_path / LINKS)["nodes"]) == {3}
    verdicts = {row["id"]: row["verdict"] for row in read_scores(tmp_path)}
    assert verdicts == {"real-leader-network": "reproduced", "real-latency": "not testable"}
    assert "0.3 cores" in (tmp_path / "report.html").read_text()
