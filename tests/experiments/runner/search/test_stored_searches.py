"""A finished search is not repeated after a change of the planner."""

from collections.abc import Iterator

import pytest

from experiments.runner.planning import margins
from experiments.runner.search import corrections, peak_search
from experiments.runner.search.peak_search import PeakPlan
from experiments.runner.search.stored_searches import prefer_stored
from experiments.schema.rows import Run
from experiments.suite import RunSpec, Suite, expand, parse
from tests.properties.drawn import row

BASE = {"backend": "simulation", "profile": "ethernet-10mbit", "network_delay_ms": 50}
BASE |= {"request_bytes": 200}


def suite_with(**settings: object) -> Suite:
    base = BASE | settings
    return parse({"name": "laws", "peak": True, "loads_below_peak": 3, "base": base})


def ids(runs: list[RunSpec]) -> set[str]:
    return {run.run_id for run in runs}


@pytest.fixture(scope="module")
def stored() -> dict[str, Run]:
    """Return the rows of a finished search. Only its trial is simulated."""
    plan = PeakPlan(suite_with(), {})
    (trial,) = plan.ready()
    found = row(trial.config)
    plan.searches[0].add(found)
    assert not plan.ready()
    rows = {trial.run_id: found}
    for run in expand(plan.suite_at_peaks()):
        settings = {key: getattr(run.config, key) for key in run.config.__struct_fields__}
        rows[run.run_id] = found | settings | {"run_id": run.run_id}
    return rows


@pytest.fixture
def other_margins(stored: dict[str, Run], monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.setattr(margins, "WINDOW_FACTOR", 3.0)
    monkeypatch.setattr(margins, "MEASURED_LATENCIES", 300)
    monkeypatch.setattr(margins, "SERVICE_TIME_FACTOR", 1)
    monkeypatch.setattr(corrections, "CORRECTIONS_MAX", 0)  # The lower loads' results are made up.
    peak_search._cached_settings.cache_clear()
    assert not ids(PeakPlan(suite_with(), {}).ready()) & stored.keys()
    yield
    peak_search._cached_settings.cache_clear()


@pytest.mark.system
@pytest.mark.usefixtures("other_margins")
def test_another_planner_keeps_the_trials_and_the_lower_loads(stored: dict[str, Run]) -> None:
    plan = PeakPlan(suite_with(), stored)
    assert not plan.ready()
    runs = ids(expand(plan.suite_at_peaks()))
    assert len(runs) == 4
    assert runs <= stored.keys()


@pytest.mark.parametrize("change", [{"window": 9}, {"seed": 2}, {"dilation": 2}, {"replicas": 5}])
def test_a_search_with_other_settings_takes_no_stored_trial(
    stored: dict[str, Run], change: dict[str, int]
) -> None:
    (search,) = PeakPlan(suite_with(**change), stored).searches
    assert not search.trials


@pytest.mark.parametrize(
    ("stored_loads", "loads"),
    [([], {3, 40, 400}), ([3, 30, 350], {3, 30, 350}), ([350], {3, 40, 350}), ([40], {3, 40, 400})],
)
def test_a_stored_load_replaces_the_nearest_one(stored_loads: list[int], loads: set[int]) -> None:
    assert prefer_stored([3, 40, 400], stored_loads) == loads
