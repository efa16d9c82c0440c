"""The catalogue lists every figure under one name."""

import pkgutil
from importlib import import_module
from pathlib import Path

import pytest

from dashboards import figures
from dashboards.figures.catalogue import CATALOGUE
from dashboards.figures.drawing.view import View
from dashboards.figures.style.theme import FigureType
from experiments.analysis.sweep import Sweep
from experiments.analysis.sweep_context import NO_SUITE
from experiments.errors import InputError
from tests.support.results.designs import offloaded_runs
from tests.support.results.result_set import results_with_faults, runs_of


def test_the_catalogue_has_every_figure_that_stored_results_can_have() -> None:
    modules = pkgutil.walk_packages(figures.__path__, f"{figures.__name__}.")
    found = {
        each.__name__
        for module in modules
        for each in vars(import_module(module.name)).values()
        if isinstance(each, FigureType)
    }
    others = {"run_in_progress", "scatter_plot"}
    assert found - others == CATALOGUE.keys()


@pytest.mark.parametrize(
    ("name", "view"),
    [
        ("landscape", View(percentile="p99")),
        ("latency_at_equal_load", View(percentile="p95")),
        ("latency_cdf", View(log_x=False)),
        ("latency_distribution", View(log_y=True)),
    ],
)
def test_a_choice_that_a_figure_would_ignore_is_refused(name: str, view: View) -> None:
    with pytest.raises(InputError, match="not supported"):
        CATALOGUE[name].draw_all(Sweep(runs_of(repeats=1), NO_SUITE, Path()), view)


@pytest.mark.long
def test_a_filter_that_leaves_nothing_to_show_is_refused() -> None:
    with pytest.raises(InputError, match="filter matches no"):
        CATALOGUE["relief"].draw_all(
            Sweep(offloaded_runs(), NO_SUITE, Path()), View(where={"protocol": "raft"})
        )
    runs = results_with_faults("", "2 kill host leader").runs
    with pytest.raises(InputError, match="filter matches no"):
        CATALOGUE["runs_with_faults"].draw_all(
            Sweep(runs, NO_SUITE, Path()), View(where={"faults": ""})
        )
