"""The form, the dry run, the progress and the result count the same runs."""

import io
import re
from pathlib import Path
from typing import Any

import pytest
from msgspec.structs import replace

import paxoscope
from dashboards.app.form import size
from experiments.runner.observer import SweepObserver
from experiments.runner.plan import GridPlan
from experiments.runner.preparation import prepare_sweep
from experiments.runner.progress.run_count import RunCount
from experiments.runner.progress.suite_estimate import forecast_of
from experiments.runner.progress.time_estimate import still_progress
from experiments.runner.suite_run import Command, run_suite
from experiments.schema.peak_roles import AT, BELOW, TRIAL
from experiments.suite import RunConfig, Suite, run_of
from experiments.terminal import Terminal
from tests.support.fake_backend import FakeBackend, use_fake_backends


@pytest.mark.system
@pytest.mark.sampled(every=5)
@pytest.mark.parametrize("backend", ["simulation", "ray"])
@pytest.mark.parametrize(
    "fields",
    [
        {"load": "auto", "axes": {"replicas": [3, 5]}},
        {"peak": True, "loads_below_peak": 2, "repeats": 2},
        {"peak": True, "axes": {"clients": [10, 100]}},
    ],
)
def test_a_search_has_one_run_count_from_the_form_to_the_result(
    fields: dict[str, Any], backend: str, tmp_path: Path
) -> None:
    use_fake_backends(lambda _: FakeBackend())
    suite = Suite(name="one", base={"backend": backend, "profile": "ethernet-10mbit"}, **fields)
    pipe = io.StringIO()
    suite = (sweep := prepare_sweep(suite, tmp_path)).suite
    run_suite(sweep, Terminal(file=pipe, width=200))
    runs = len(paxoscope.load(tmp_path).runs)
    assert size.count_runs(suite) == still_progress(forecast_of(suite)).runs == runs
    counts = re.findall(r"^\[(\d+/\d+)\]", pipe.getvalue(), re.MULTILINE)
    assert counts == [f"{ended + 1}/{runs}" for ended in range(runs)]


class _Stop(SweepObserver):
    """Interrupts a command after some results."""

    def __init__(self, results: int) -> None:
        self._left = results

    def finished(self, *_: object) -> None:
        self._left -= 1
        if not self._left:
            raise KeyboardInterrupt


@pytest.mark.system
@pytest.mark.sampled(every=5)
@pytest.mark.parametrize("results", [3, 5, 8])
@pytest.mark.parametrize("backend", ["simulation", "ray"])
@pytest.mark.parametrize(
    "fields",
    [
        {"load": "auto", "axes": {"replicas": [3, 5]}, "repeats": 3},
        {"axes": {"clients": [10, 20, 30, 40, 50]}, "repeats": 2},
    ],
)
def test_a_resumed_sweep_continues_its_count(
    fields: dict[str, Any], backend: str, results: int, tmp_path: Path
) -> None:
    use_fake_backends(lambda _: FakeBackend())
    suite = Suite(name="one", base={"backend": backend, "profile": "ethernet-10mbit"}, **fields)
    pipe = io.StringIO()
    console = Terminal(file=pipe, width=200)
    with pytest.raises(KeyboardInterrupt), Command("one", tmp_path, console) as command:
        command.run(suite, tmp_path, [_Stop(results)])
    with Command("one", tmp_path, console) as command:
        command.run(suite, tmp_path)
    runs = len(paxoscope.load(tmp_path).runs)
    counts = re.findall(r"^\[(\d+/\d+)\]", pipe.getvalue(), re.MULTILINE)
    assert counts == [f"{ended + 1}/{runs}" for ended in range(runs)]


def test_a_correction_takes_time_but_adds_no_run() -> None:
    suite, count = Suite(name="one"), RunCount()
    trial = RunConfig(backend="simulation", tuned="clients warmup_s", peak_role=TRIAL)
    assert count.add(run_of(suite, trial), list)
    runs = [run_of(suite, replace(trial, peak_role=role, warmup_s=9.0)) for role in (AT, BELOW)]
    plan = GridPlan(suite, runs)
    forecast = count.without_corrections(plan.forecast())
    assert [(each.runs, each.likely_runs) for each in forecast] == [(0, 1), (1, 0)]
    assert [count.add(run, plan.forecast) for run in runs] == [False, True]


def test_the_form_and_the_dry_run_expect_the_same_probes_for_a_p99_limit() -> None:
    base = {"backend": "simulation", "profile": "ethernet-10mbit"}
    suite = Suite(name="one", load="auto", p99_limit_ms=50.0, base={**base})
    assert size.count_runs(suite) == still_progress(forecast_of(suite)).runs
