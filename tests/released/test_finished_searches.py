"""A finished search of any release has nothing to run, whatever today's planner would choose.

`real-hosts-f4669713` was measured on a test bed with 0.25 cores per host. Like a job's copy, it
lacks the tables. Its search ended at a busy CPU, and it has overloaded rates and warnings that
today's method would fix.
"""

import shutil
from pathlib import Path

import pytest

import paxoscope
from experiments.storage import store
from experiments.storage.progress_file import mark_unfinished
from tests.support.fake_real_hosts import FakeRealHosts
from tests.support.other_planner import change_planner, numbers_of

HERE = Path(__file__).parent
REAL_HOSTS = "real-hosts-f4669713"

pytestmark = pytest.mark.system


def copy_of(name: str, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> FakeRealHosts:
    return FakeRealHosts(monkeypatch, shutil.copytree(HERE / name, tmp_path / "results"))


@pytest.mark.parametrize(
    "name",
    [
        "results-f0a051a2",
        "results-1f90a603",
        "results-f4669713",
        "results-659e57a1",
        REAL_HOSTS,
        "results-3c4e4c06",
        "results-842ce57e",
        "results-cb668d37",
    ],
)
def test_another_planner_runs_nothing_and_shows_the_same_table(name, monkeypatch, tmp_path) -> None:
    hosts = copy_of(name, monkeypatch, tmp_path)
    before = paxoscope.load(hosts.folder)
    run_ids, table = set(before.runs["run_id"]), numbers_of(before.table(by_load=True))
    change_planner(monkeypatch)
    for _ in ("with a derived record", "with a stored record"):
        results = hosts.run(str(hosts.folder / store.SUITE_FILE))
        assert not hosts.ran
        assert set(results.runs["run_id"]) == run_ids
        assert numbers_of(paxoscope.load(hosts.folder).table(by_load=True)).equals(table)
        for folder in filter(Path.is_dir, hosts.folder.iterdir()):
            if not any(folder.iterdir()):  # Otherwise the tables of a job's copy count as damaged.
                folder.rmdir()


def test_real_hosts_resume_by_name_without_a_run_or_a_survey(monkeypatch, tmp_path) -> None:
    hosts = copy_of(REAL_HOSTS, monkeypatch, tmp_path)
    hosts.run("real_hosts")
    assert not hosts.ran
    assert store.read_suite(hosts.folder) == store.read_suite(HERE / REAL_HOSTS)


def test_further_repeats_copy_the_settings_of_the_earlier_release(monkeypatch, tmp_path) -> None:
    hosts = copy_of(REAL_HOSTS, monkeypatch, tmp_path)
    settings = ["protocol", "arrival_rate_rps", "clients", "window", "warmup_s", "duration_s"]
    runs = hosts.run("real_hosts", repeats=2).runs.sort_values(settings)
    first, second = (each[settings].values.tolist() for _, each in runs.groupby("repeat"))
    assert first == second
    assert len(hosts.ran) == len(first) == len(store.read_runs(HERE / REAL_HOSTS))


def test_an_unfinished_folder_gets_todays_search_on_hosts_like_its_own(
    monkeypatch, tmp_path
) -> None:
    hosts = copy_of(REAL_HOSTS, monkeypatch, tmp_path)
    mark_unfinished(hosts.folder)
    runs = hosts.run("real_hosts", repeats=2).runs
    trial = next(each for each in hosts.ran if each.protocol == "jpaxos")
    assert (trial.peak_role, trial.clients) == ("trial", 1000), "a step from the stored trial"
    assert {(each.cores_per_host, each.lagging_replicas) for each in hosts.ran} == {
        (0, "leave_behind")
    }
    by_load = runs.groupby(["protocol", "arrival_rate_rps"])
    assert set(by_load.size()) == {2}
    assert by_load[["clients", "window", "duration_s"]].nunique().max(axis=None) == 1
    assert runs.groupby("protocol")["batch_bytes_max"].nunique().max() == 1
