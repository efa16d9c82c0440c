"""Batch settings reach every protocol, and stored suites keep what their settings meant."""

import pytest
from msgspec.structs import replace

from experiments.runner.search.peak_settings import PeakSettings
from experiments.runner.tuning import searches_of
from experiments.suite import RunConfig, expand, load_suite, parse
from experiments.suite.revisions import REVISION, SUITE_DIGEST, upgraded

BASE = {"backend": "simulation", "profile": "srds12", "protocol": "spaxos"}


def suite_of(revision=REVISION, **settings):
    return parse({"name": "x", "revision": revision, "base": BASE | settings})


def batching(suite):
    return [
        (p.dissemination_batch_bytes_max, p.dissemination_batch_delay_ms) for p in suite.points()
    ]


def test_dissemination_follows_the_batch_settings_unless_it_has_its_own():
    settings = {"batch_bytes_max": [256, 512], "batch_delay_ms": 2}
    assert batching(suite_of(**settings)) == [(256, 2), (512, 2)]
    assert batching(suite_of(**settings, dissemination_batch_delay_ms=0)) == [(256, 0), (512, 0)]


def test_a_peak_search_keeps_a_batch_size_that_follows():
    ((point, given),) = replace(suite_of(batch_bytes_max=256), peak=True).asked()
    assert PeakSettings(point, given).next_trial([]).dissemination_batch_bytes_max == 256


def test_an_older_suite_keeps_its_batches_and_executes_on_all_cores():
    suite = suite_of(5, batch_bytes_max=256, batch_delay_ms=2, modelled_cores=8)
    assert batching(suite) == [(RunConfig().dissemination_batch_bytes_max, 0)]
    assert next(suite.points()).execution_threads == 8


def test_a_run_on_several_cores_keeps_its_stored_id_and_a_sequential_one_gets_another():
    (former,), (today,) = (expand(suite_of(each, modelled_cores=8)) for each in (5, REVISION))
    assert former.run_id == "6a390ac8a6d3" != today.run_id


@pytest.mark.parametrize(
    ("settings", "revision"),
    [({"replicas": 5}, REVISION), ({"modelled_cores": 8}, 5), ({"batch_delay_ms": 1}, 5)],
)
def test_a_stored_suite_is_upgraded_only_if_its_runs_stay_the_same(settings, revision):
    assert upgraded({"revision": 5, "base": settings})["revision"] == revision


@pytest.mark.parametrize(
    ("revision", "axis"), [(REVISION, "batch_bytes_max"), (5, "dissemination_batch_bytes_max")]
)
def test_tune_renames_the_batch_size_only_to_continue_an_older_search(revision, axis):
    (search,) = searches_of(suite_of(revision, batch_bytes_max=[256, 512], window=[1, 2]), 4)
    assert list(search.suite.axes) == [axis, "dissemination_window"]


def test_a_setting_that_a_rerun_adds_to_a_stored_suite_has_todays_meaning(tmp_path):
    path = tmp_path / "suite.toml"
    path.write_text(f"{suite_of(5).to_toml()}{SUITE_DIGEST}0\n")
    (point,) = load_suite(str(path), {"modelled_cores": 8, "batch_bytes_max": 256}).points()
    assert (point.execution_threads, point.dissemination_batch_bytes_max) == (1, 256)
