"""A sweep has a subject and a main measure, which its suite or its reader may name."""

from pathlib import Path
from typing import Any

import pytest

from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE, SweepContext
from experiments.errors import InputError
from experiments.storage import store
from experiments.suite import Suite, parse
from tests.support.results.folders import write_results
from tests.support.sweeps import analysed, sweep_of


@pytest.mark.parametrize(
    ("axes", "subject", "measure"),
    [
        ({}, "", "throughput_rps"),
        ({"clients": [10, 100]}, "clients", "throughput_rps"),
        ({"clients": [10, 100], "window": [1, 2]}, "window", "throughput_rps"),
        ({"case": ["a", "b"], "window": [1, 2]}, "case", "throughput_rps"),
        ({"arrival_rate_rps": [10.0, 20.0]}, "arrival_rate_rps", "latency_ms_p99"),
        ({"faults": ["", "1 kill host 0"]}, "faults", "unavailability_s"),
        ({"regions": ["aws-2020"], "replicas": [3, 5]}, "replicas", "latency_ms_p50"),
    ],
)
def test_the_subject_and_the_measure_follow_from_what_was_varied(
    axes: dict[str, Any], subject: str, measure: str
) -> None:
    question = analysed(**axes).table().question
    assert (question.subject, question.measure) == (subject, measure)


@pytest.mark.system
@pytest.mark.parametrize(
    ("order", "named", "expected"),
    [
        (["window", "replicas"], {}, ("window", "throughput_rps")),
        (["replicas", "window"], {}, ("replicas", "throughput_rps")),
        (
            ["replicas", "window"],
            {"subject": "window", "measure": "latency_ms_p99"},
            ("window", "latency_ms_p99"),
        ),
    ],
)
def test_a_suite_asks_about_its_first_axis_unless_it_names_another(
    tmp_path: Path, order: list[str], named: dict[str, Any], expected: tuple[str, str]
) -> None:
    axes: dict[str, Any] = {key: [3, 5] for key in order}
    write_results(tmp_path, sweep_of(**axes), Suite(name="synthetic", axes=axes, **named))
    question = Sweep(store.read_runs(tmp_path), SweepContext.read(tmp_path)).table().question
    assert (question.subject, question.measure) == expected


@pytest.mark.parametrize(
    ("named", "right"), [({"subject": "windo"}, "window"), ({"measure": "p99"}, "latency_ms_p99")]
)
def test_a_wrong_subject_or_measure_is_refused_with_the_right_one(
    named: dict[str, str], right: str
) -> None:
    with pytest.raises(InputError, match=right):
        analysed(window=[1, 2]).table(**named)
    with pytest.raises(InputError, match=next(iter(named))):
        parse({"name": "s", "axes": {"window": [1, 2]}, **named})


def test_the_settings_of_a_case_for_each_protocol_belong_to_that_protocol() -> None:
    runs = sweep_of().assign(case=["a", "b"], window=[4, 8])
    table = Sweep(runs, NO_SUITE).table()
    assert table.question.varied == []
    assert table.rows[1].baseline is table.rows[0]
