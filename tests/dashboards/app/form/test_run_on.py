"""The field "Run on" chooses the backend, and whether the sweep is a job."""

from pathlib import Path

import pytest

from dashboards.app.form import origins
from dashboards.app.form.review import Review, review
from dashboards.app.form_links import FormQuery
from experiments.jobs.cluster_state import ClusterState
from tests.support.fake_job_client import ADDRESS

CLUSTER = ClusterState(ADDRESS, {})


def _opened(query: str, root: Path, cluster: ClusterState | None = CLUSTER) -> Review:
    link = FormQuery.parse(query)
    origin = origins.built_in(link.suite) if link.suite else origins.EXAMPLE
    return review(origin, origin.entries_with(link.entries), root, cluster=cluster)


@pytest.mark.parametrize(
    ("query", "backends", "is_job"),
    [
        ("backend=simulation", {"simulation"}, False),
        ("backend=ray&backend=simulation", {"ray", "simulation"}, False),
        ("backend=cluster&profile=", {"ray"}, True),
    ],
)
def test_only_the_choice_of_the_cluster_makes_a_job(
    tmp_path: Path, query: str, backends: set[str], is_job: bool
) -> None:
    result = _opened(query, tmp_path)
    assert result.errors == {}
    assert ({point.backend for point in result.points}, result.is_job) == (backends, is_job)


def test_a_job_needs_a_cluster_and_has_no_runs_on_this_machine(tmp_path: Path) -> None:
    assert _opened("backend=cluster", tmp_path, None).errors.keys() == {"backend"}
    assert _opened("backend=cluster&backend=ray", tmp_path).errors.keys() == {"backend"}


@pytest.mark.parametrize("name", ["real_hosts", "throughput"])
def test_a_suite_for_ray_is_the_same_suite_on_the_cluster(tmp_path: Path, name: str) -> None:
    assert (
        _opened(f"suite={name}&backend=cluster", tmp_path).suite.as_asked()
        == origins.built_in(name).suite
    )
