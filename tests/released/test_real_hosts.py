"""A `real_hosts` folder of release 1.0.0 continues with the method of that release.

It was measured on a test bed with 0.25 cores per host. Like a job's copy, it lacks the tables. Its
search ended at a busy CPU, and it has overloaded rates and warnings that today's method would fix.
"""

import shutil
from pathlib import Path

import pytest

from experiments.storage import store
from tests.support.fake_real_hosts import FakeRealHosts

STORED = Path(__file__).with_name("real-hosts-f4669713")


@pytest.fixture
def hosts(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> FakeRealHosts:
    return FakeRealHosts(monkeypatch, shutil.copytree(STORED, tmp_path / "real_hosts"))


def test_it_resumes_by_name_without_a_run(hosts: FakeRealHosts) -> None:
    results = hosts.run("real_hosts")
    assert not hosts.ran
    assert set(results.runs["run_id"]) == set(store.read_runs(STORED)["run_id"])
    assert store.read_suite(hosts.folder) == store.read_suite(STORED)
