"""A job's attempts join a folder that has gone on by itself, and overwrite nothing."""

import pytest

from experiments.jobs.run_download import RemoteFolder, download_runs
from experiments.metrics.run_result import RunResult
from experiments.storage import store
from experiments.storage.record import RECORD_FILE
from experiments.suite import Suite
from tests.support.busy_hosts import BusyHosts
from tests.support.fake_real_hosts import fetch

BASE = {"backend": "ray", "clients": 400, "soft_quota_cores": 0}
SUITE = Suite(name="s", repeats=1, base=BASE)


@pytest.mark.parametrize(("shares", "is_followed"), [((0.2, 0.5), False), ((0.3, 0.02), True)])
def test_the_least_disturbed_attempt_of_a_job_counts_at_home(shares, is_followed, tmp_path) -> None:
    home, job = tmp_path / "home", tmp_path / "job"
    hosts = BusyHosts(home)
    hosts.edit = lambda _: RunResult.failed("lost")
    hosts.run(SUITE)

    def background(_run) -> float:
        if is_followed:
            fetch(job, home)
        return shares[len(hosts.attempts) - 1]

    hosts.folder, hosts.background = job, background
    hosts.edit = lambda result: result._replace(wall_s=0.1)
    hosts.run(SUITE)
    for _ in range(2):
        fetch(job, home)
    assert store.asked_runs(home)["background_cpu_share"].tolist() == [min(shares)]
    assert store.all_runs(home)["attempt"].tolist() == list(range(1, len(hosts.attempts) + 2))
    assert not store.timeline(home).empty


def test_the_runs_of_an_older_job_stay_out_of_a_newer_suite(tmp_path) -> None:
    home, job = tmp_path / "home", tmp_path / "job"
    BusyHosts(job).run(SUITE)
    BusyHosts(home).run(SUITE, clients=800)
    (job / RECORD_FILE).write_text("{")  # Its spare tells that it has the same code.

    def read(name: str) -> bytes | None:
        return (job / name).read_bytes() if (job / name).is_file() else None

    download_runs(RemoteFolder(read, started_at_ms=0), SUITE, home)
    assert store.read_runs(home)["clients"].tolist() == [800, 400]
    assert store.asked_runs(home)["clients"].tolist() == [800]
