"""Batch settings reach every protocol, and stored suites keep what their settings meant."""

from msgspec.structs import replace

from experiments.runner.search.peak_settings import PeakSettings
from experiments.runner.tuning import searches_of
from experiments.suite import parse

BASE = {"backend": "simulation", "profile": "srds12", "protocol": "spaxos"}


def suite_of(**settings):
    return parse({"name": "x", "base": BASE | settings})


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


def test_tune_renames_only_the_window_of_a_protocol_that_disseminates():
    (search,) = searches_of(suite_of(batch_bytes_max=[256, 512], window=[1, 2]), 4)
    assert list(search.suite.axes) == ["batch_bytes_max", "dissemination_window"]
