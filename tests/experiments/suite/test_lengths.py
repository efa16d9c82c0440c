"""A computed warm-up or duration is rounded up, with a note."""

import pytest

from experiments.errors import InputError
from experiments.suite import load_suite, parse
from experiments.suite.parsing import suite_of_settings


@pytest.mark.parametrize("key", ["warmup_s", "duration_s"])
@pytest.mark.parametrize(("written", "time_s"), [(2.53, 2.6), ("250 ms", 0.3), (0.04, 0.1)])
def test_every_source_rounds_up_and_says_so(key: str, written, time_s: float, caplog) -> None:
    suites = [
        parse({"name": "file", "base": {key: written}}),
        parse({"name": "file", "cases": {"one": {key: written}}}),
        load_suite("throughput", [f"{key}={written}"]),
        suite_of_settings({key: written}),
    ]
    assert {getattr(next(suite.points()), key) for suite in suites} == {time_s}
    assert [str(time_s) in note for note in caplog.messages] == [True] * len(suites)


def test_values_that_round_alike_run_once() -> None:
    assert suite_of_settings({"duration_s": [2.53, 2.6, 3]}).axes == {"duration_s": [2.6, 3]}


def test_values_that_need_no_rounding_keep_their_run_ids(caplog) -> None:
    settings = {"duration_s": 0.1 + 0.2, "cooldown_s": 0.25}
    assert suite_of_settings(settings).base == settings
    assert not caplog.messages


@pytest.mark.parametrize("written", [0.0, -0.05, float("inf"), float("nan"), "soon", 86_400.01])
def test_an_invalid_duration_is_refused(written) -> None:
    with pytest.raises(InputError, match="duration_s"):
        suite_of_settings({"duration_s": written})
