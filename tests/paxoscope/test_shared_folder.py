"""Calls without a suite share a folder, but each result keeps its own runs."""

import re
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

import pytest
from msgspec.structs import replace

import paxoscope
from actors.cluster.links import Link, Rate
from experiments.storage.record import write_record
from experiments.storage.store import stored_record
from experiments.suite import expand, load_suite
from experiments.suite.definition import Survey

pytestmark = pytest.mark.system

QUICK: dict[str, Any] = {
    "backend": "simulation",
    "profile": "ethernet-10mbit",
    "parallel": 1,
    "warmup_s": 0.2,
    "duration_s": 0.5,
    "clients": 10,
    "protocol": ["jpaxos", "spaxos"],
}


class Calls(NamedTuple):
    first: paxoscope.Results
    loaded: paxoscope.Results
    """Loaded right after the first call."""
    last: paxoscope.Results


@pytest.fixture(scope="module")
def calls(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Calls]:
    """Run twice. The last call repeats a part of the first, and adds larger requests."""
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(tmp_path_factory.mktemp("script"))
        first = paxoscope.run(replicas=[3, 5], request_bytes=4000, description="Hosts", **QUICK)
        loaded = paxoscope.load("results/sweep")
        last = paxoscope.run(request_bytes=[4000, 8000], description="Sizes", **QUICK)
        yield Calls(first, loaded, last)


def test_a_later_call_changes_no_table_or_figure_of_a_result(calls: Calls) -> None:
    for results in (calls.first, calls.loaded):
        assert results.table()["replicas"].tolist() == [3, 3, 5, 5]
        assert str(results).count("Hosts\n") == 1
        drawn = [len(trace.y) for trace in results.figure("throughput").data if trace.name]
        assert max(drawn) == 2


def test_each_result_has_a_report_of_its_own_runs(calls: Calls) -> None:
    first, last = calls.first.report(), calls.last.report()
    assert first.parent == last.parent == Path("results/sweep").absolute()
    assert "8 kB" not in first.read_text()
    assert "8 kB" in last.read_text()
    assert "5 hosts" not in last.read_text()
    assert (last.parent / "report.html").is_file(), "released scripts open it by its name"


def test_the_command_in_a_report_reruns_the_suite_of_its_result(calls: Calls) -> None:
    (suite_file,) = set(re.findall(r"paxoscope run (\S+\.toml)", calls.first.report().read_text()))
    runs = expand(load_suite(str(calls.first.folder / suite_file)))
    assert {run.run_id for run in runs} == set(calls.first.runs["run_id"])


def test_the_report_of_a_cluster_with_surveyed_links_keeps_its_name(calls: Calls, tmp_path) -> None:
    folder = shutil.copytree(calls.last.folder, tmp_path / "sweep")
    link = Link("192.0.2.1", (0, 1, 2), True, Rate(9.8), Rate(9.8), round_trip_ms=0.1)
    survey = Survey(can_pin=False, client_actors_max=1, links=(link,))
    write_record(folder, replace(stored_record(folder), survey=survey))
    assert paxoscope.load(folder).report() == folder / "report.html"


def test_the_report_of_a_whole_folder_keeps_its_name(calls: Calls) -> None:
    folder = calls.last.folder
    assert paxoscope.load(folder).report() == folder / "report.html"
