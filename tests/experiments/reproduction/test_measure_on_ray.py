"""A small `reproduce measured` with a soft quota, on real Ray actors."""

import sys
from pathlib import Path

import pytest

from experiments.reproduction.main_claim import ratios_by_hosts
from experiments.reproduction.real_hosts import suites
from experiments.reproduction.real_hosts.stored import runs_by_suite, summarise
from experiments.storage.reproduction_files import read_scores
from experiments.suite.measured_suites import REPLICAS
from tests.support.command import Command

CORES = 0.05

SMALL_VERSION = f"""
import runpy
from msgspec.structs import replace
from experiments.reproduction import measure
from experiments.reproduction.real_hosts import suites, survey

machine = survey.this_node()._replace(can_pin=False)
measure.find_hardware = lambda *_, **__: replace(
    survey.of_machine(machine, slowness=1), hosts_max=3, host_cores={CORES}
)
planned = suites.suites_for
suites.suites_for = lambda *given, **named: {{
    name: replace(suite, repeats=1) for name, suite in planned(*given, **named).items()
}}
runpy.run_module("experiments", run_name="__main__")
"""


@pytest.mark.ray(own_cluster=True)
def test_each_leader_uses_up_its_quota_and_spaxos_wins(tmp_path: Path) -> None:
    command = Command(
        *("reproduce", "measured", "--quick", "--address=local", f"--out={tmp_path}"),
        *("--claim=real-jpaxos-bottleneck", "--claim=real-leader-network"),
        program=[sys.executable, "-c", SMALL_VERSION],
    )
    try:
        ended = command.ended()
    finally:
        command.kill()
    assert ended.code == 0, ended
    runs = runs_by_suite(tmp_path)[REPLICAS]
    assert set(runs["host_cores"]) == set(runs["soft_quota_cores"]) == {CORES}
    assert list(runs["cpu_cores_leader_host"]) == pytest.approx([CORES] * 2, rel=0.1)
    assert ratios_by_hosts(summarise(tmp_path).points, REPLICAS)[3].value > 1.5
    links = next(row for row in read_scores(tmp_path) if row["id"] == "real-leader-network")
    assert links["verdict"] == "not testable"
    assert suites.LINKS_COMMAND in links["reason"]
    assert (tmp_path / "report.html").is_file()
