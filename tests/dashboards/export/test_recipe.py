"""`paxoscope figure` reads the choices of a view, and refuses wrong ones in one line."""

import shlex
from pathlib import Path

import plotly.graph_objects as go
import pytest

from dashboards.export import images
from dashboards.export.recipe import Recipe, folder_names, parse_runs, parse_where
from experiments.errors import InputError
from tests.support.results.folders import write_results
from tests.support.results.grids import grid_runs


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("results")
    write_results(folder, grid_runs(request_bytes=(20, 200)))
    return folder


@pytest.mark.parametrize(
    "where",
    [
        {"replicas": [3, 500], "network_delay_ms": [0.25], "clients": ["auto"]},
        {"case": ["a, b"], "faults": ["", "2 kill host 0; +1 restart it"]},
        {"case": ["[x]"], "faults": [""], "regions": [' "$(a)" ']},
    ],
)
def test_the_command_spells_any_value_so_that_it_is_read_back(where: dict[str, object]) -> None:
    words = shlex.split(Recipe([Path("one")], "custom", {"where": where}).command())
    assert parse_where(words[5::2]) == where


@pytest.mark.system
def test_wrong_choices_are_refused(folder: Path) -> None:
    with pytest.raises(InputError, match="KEY=VALUE"):
        parse_where(["replicas"])
    with pytest.raises(InputError, match="2:a"):
        parse_runs("2:a", [folder])
    with pytest.raises(InputError, match="--runs gone"):
        Recipe([folder], "custom", run_ids={folder: ["gone"]}).draw()
    with pytest.raises(InputError, match="--with"):
        Recipe([folder, folder / "other"], "latency_cdf").draw()


@pytest.mark.system
def test_the_caption_names_the_chosen_axes_and_only_the_drawn_values(folder: Path) -> None:
    options = {"x": "request_bytes", "where": {"replicas": [5], "clients": [10, 100]}}
    recipe = Recipe([folder], "throughput_by_clients", options)
    caption = recipe.caption(recipe.draw())
    assert caption.startswith("Throughput vs. request size.")
    assert "Setup: 5 " in caption
    assert "; 10 or 100 closed-loop" in caption


def test_the_caption_of_a_figure_of_one_run_has_no_setup_of_all_runs(folder: Path) -> None:
    assert "Setup" not in Recipe([folder], "run_over_time").caption(go.Figure())


def test_folders_with_equal_names_are_told_apart_by_their_parents() -> None:
    assert folder_names([Path("/a/b/c"), Path("/a/d/c")]) == ["b/c", "d/c"]


def test_an_empty_name_is_refused(tmp_path: Path) -> None:
    with pytest.raises(InputError, match="name of a figure"):
        Recipe([tmp_path], "").draw()


def test_a_failure_of_the_browser_is_one_line(monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(*_: object, **__: object) -> None:
        raise RuntimeError("closed\nand more")

    monkeypatch.setattr("kaleido.write_fig_from_object_sync", fail)
    monkeypatch.setattr(images, "find_browser", str)
    with pytest.raises(InputError, match=r"closed\)$"):
        images.save({}, 8.4)
